package restapi

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/restapi/access"
)

func TestReadableTopics(t *testing.T) {
	a := &recordAPI{internalTopics: []string{"configs"}, hasRoles: true}
	users := map[string][]string{"orders": {"shop-in"}, "wages": {"hr-in"}, "configs": {"shop-backup"}}
	grant := func(role access.Role, connectors string, topics ...string) access.Grant {
		return access.Grant{Role: role, Connectors: []string{connectors}, Topics: topics}
	}
	for _, row := range []struct {
		want   string
		grants []access.Grant
	}{
		{"", []access.Grant{grant(access.Viewer, "*"), grant(access.Viewer, "*", "o*")}},
		{"orders", []access.Grant{grant(access.Operator, "shop-*"), grant(access.Viewer, "*")}},
		{"orders wages", []access.Grant{grant(access.Editor, "*")}},
		{"unused", []access.Grant{grant(access.Operator, "*", "un*", "conf*")}},
		{"orders unused", []access.Grant{grant(access.Operator, "hr-*", "un*"), grant(access.Editor, "shop-*")}},
		{"orders wages unused configs", []access.Grant{grant(access.Admin, "*")}},
	} {
		var readable []string
		for _, topic := range []string{"orders", "wages", "unused", "configs"} {
			user := &access.Principal{Grants: row.grants}
			if a.checkRead(user, topic, func() []string { return users[topic] }) == nil {
				readable = append(readable, topic)
			}
		}
		if got := strings.Join(readable, " "); got != row.want {
			t.Errorf("%v reads %q, want %q", row.grants, got, row.want)
		}
	}
}

func TestInternalTopicsNeedRoles(t *testing.T) {
	a := &recordAPI{internalTopics: []string{"configs"}}
	for _, user := range []*access.Principal{nil, {Grants: access.Everywhere(access.Admin)}} {
		if err := a.checkRead(user, "configs", nil); err == nil || cluster.StatusOf(err) != http.StatusForbidden {
			t.Errorf("%v reads the config topic: %v", user, err)
		}
		if err := a.checkRead(user, "orders", nil); err != nil {
			t.Error(err)
		}
	}
}

func TestInvalidRecordQueries(t *testing.T) {
	for _, text := range []string{"limit=0", "limit=201", "offset=-1", "partition=4294967296", "time=today",
		"offset=1&cursor=0:1", "offset=1&time=2026-01-01T00:00:00Z"} {
		query, _ := url.ParseQuery(text)
		if _, err := recordQuery("t", query); err == nil || cluster.StatusOf(err) != http.StatusBadRequest {
			t.Errorf("%s: %v", text, err)
		}
	}
}
