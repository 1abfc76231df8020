package access

import (
	"strings"
	"testing"
)

func principal(t *testing.T, grants ...string) *Principal {
	t.Helper()
	p := &Principal{Name: "ann"}
	for _, text := range grants {
		g, err := ParseGrant(text)
		if err != nil {
			t.Fatal(err)
		}
		p.Grants = append(p.Grants, g)
	}
	return p
}

func TestParseGrant(t *testing.T) {
	for text, want := range map[string]string{
		"viewer":            "viewer",
		" Editor:a-* , b?":  "editor:a-*,b?",
		"operator:a:b":      "operator:a:b",
		"admin:*":           "admin",
		"admin:a-*":         "cannot be limited",
		"none":              "is not a role",
		"root":              "is not a role",
		"editor:":           "empty connector pattern",
		"editor:a,,b":       "empty connector pattern",
		"viewer:team-[ab]*": "the only wildcards",
	} {
		g, err := ParseGrant(text)
		if err == nil && g.String() != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v; want %s", text, g, err, want)
		}
	}
}

func TestRoles(t *testing.T) {
	p := principal(t, "editor:orders-*,billing", "viewer", "operator:shard-?,a.*")
	for connector, want := range map[string]Role{
		"orders-": Editor, "orders-eu/1": Editor, "billing": Editor, "shard-é": Operator, "a.b": Operator,
		"Orders-1": Viewer, "my-orders-1": Viewer, "billing2": Viewer, "shard-10": Viewer, "ab": Viewer, "": Viewer,
	} {
		if got := p.RoleOn(connector); got != want {
			t.Errorf("on %q: %s, want %s", connector, got, want)
		}
	}
	if all, one := p.RoleOnAll(), p.RoleOnAny(); all != Viewer || one != Editor {
		t.Errorf("on all connectors %s, on any %s", all, one)
	}
	if p := principal(t, "editor:a"); p.RoleOn("b") != None || p.RoleOn("*") != None || p.RoleOnAll() != None {
		t.Error("a limited editor has a role on other connectors")
	}
}
