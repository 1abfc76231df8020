package sso

import (
	"strings"
	"testing"

	"github.com/troupeio/troupe/restapi/access"
)

func TestTopicPatternsOfGroupsAddUp(t *testing.T) {
	bindings, err := parseBindings("a=editor:x-*[topics:a.*, c]; b=editor[topics:b]; " +
		"y=editor:y-*; all=editor; *=operator")
	if err != nil {
		t.Fatal(err)
	}
	for groups, want := range map[string]string{"a": "a.* c", "a b": "a.* b c", "a y": "a.* c", "a all": ""} {
		p := &access.Principal{Grants: mapping{bindings: bindings}.grantsOf(strings.Fields(groups))}
		if got := p.TopicLimit(access.Editor, "x-1").Patterns; strings.Join(got, " ") != want {
			t.Errorf("the groups %s have the topics %q, want %q", groups, got, want)
		}
	}
}
