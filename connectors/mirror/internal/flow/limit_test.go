package flow

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/configdef"
)

func TestValidationAppliesTheTopicLimit(t *testing.T) {
	for _, row := range []struct {
		def                      func() *configdef.Def
		patterns, settings, want string
	}{
		{SourceDef, "t,a.t,mm2*", "topics=t,x.*,y topics.exclude=y", ""},
		{SourceDef, "t,mm2*", "topics=t", "topics"},
		{SourceDef, "a.*", "topics=t", "emit.offset-syncs.enabled topics"},
		{SourceDef, "t", "emit.offset-syncs.enabled=false", ""},
		{CheckpointDef, "mm2*", "topics=t", "emit.checkpoints.enabled"},
		{HeartbeatDef, "t", "", "emit.heartbeats.enabled"},
		{HeartbeatDef, "heartbeats", "topics=t", ""},
	} {
		c := &Connector{Def: row.def}
		errs := c.ValidateOffline(configWith(row.settings + " troupe.allowed.topics=" + row.patterns))
		if got := strings.Join(slices.Sorted(maps.Keys(errs)), " "); got != row.want {
			t.Errorf("%s within %s: got %v, want errors of %q", row.settings, row.patterns, errs, row.want)
		}
	}
}
