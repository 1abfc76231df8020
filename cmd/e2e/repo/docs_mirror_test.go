package repo

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/internal/mirroring"
)

// mirror writes one group of MirrorMaker's settings. Its connectors share whole groups.
func (g *generator) mirror(b *strings.Builder, group string) {
	for _, class := range []string{mirroring.Source, mirroring.Checkpoint, mirroring.Heartbeat} {
		keys := slices.Clone(g.find(class).Def().Keys())
		if keys = slices.DeleteFunc(keys, func(k *configdef.Key) bool { return k.Group != group }); len(keys) > 0 {
			settingsTable(b, keys)
			return
		}
	}
	g.t.Fatalf("MirrorMaker has no settings in the group %q", group)
}
