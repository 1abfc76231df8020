package restapi

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/restapi/access"
)

// storingHerder keeps configurations.
type storingHerder struct {
	fakeHerder
	configs map[string]map[string]string
	writes  int
}

func (h *storingHerder) Connector(_ context.Context, name string) (cluster.ConnectorInfo, error) {
	if h.configs[name] == nil {
		return cluster.ConnectorInfo{}, cluster.Errorf(404, "Connector %s not found", name)
	}
	return cluster.ConnectorInfo{Name: name, Config: h.configs[name]}, nil
}

func (h *storingHerder) PutConnector(_ context.Context, name string, config map[string]string,
	_ *connectors.TargetState, _ bool) (cluster.ConnectorInfo, bool, error) {
	h.writes++
	h.configs[name] = config
	return cluster.ConnectorInfo{Name: name, Config: config}, false, nil
}

func (h *storingHerder) PatchConnector(ctx context.Context, name string,
	patch map[string]*string) (cluster.ConnectorInfo, error) {
	config := maps.Clone(h.configs[name])
	for key, value := range patch {
		if delete(config, key); value != nil {
			config[key] = *value
		}
	}
	info, _, err := h.PutConnector(ctx, name, config, nil, true)
	return info, err
}

func (h *storingHerder) DeleteConnector(_ context.Context, name string) error {
	delete(h.configs, name)
	return nil
}

func (fakePlugins) Validate(context.Context, string, map[string]*string, []string) (any, error) {
	return "valid", nil
}

func TestConfigGuard(t *testing.T) {
	const team, validate = "editor:a* operator", "/connector-plugins/x/config/validate"
	for _, tc := range []struct{ name, grants, method, path, body, want string }{
		{"create", team, "POST", "/connectors", `{"name":" a2 ","config":{"x":"${env:TEAM_X}"}}`, "201"},
		{"name in the body", team, "POST", "/connectors", `{"name":"b","config":{}}`, "403 editor on connector b"},
		{"repeated name", team, "POST", "/connectors", `{"name":"a","name":"b","config":{}}`, "403 connector b"},
		{"two names", team, "POST", "/connectors", `{"name":"a2","config":{"name":"b"}}`, "400 doesn't match"},
		{"broken body", team, "POST", "/connectors", `{"name":`, "400"},
		{"reference", team, "POST", "/connectors", `{"name":"a2","config":{"x":"${env:HOME}"}}`, "403 HOME"},
		{"internal topic", team, "PUT", "/connectors/a2/config", `{"topics":"configs"}`, "403 internal topic configs"},
		{"topic in a reference", team, "PUT", "/connectors/a2/config", `{"topics":"${env:TEAM_TOPIC}"}`, "403 internal"},
		{"editor of all", "editor", "PUT", "/connectors/a2/config", `{"topics":"configs"}`, "403 internal"},
		{"admin", "admin", "PUT", "/connectors/a2/config", `{"topics":"configs","x":"${env:HOME}"}`, "200"},
		{"patch keeps a reference", team, "PATCH", "/connectors/a/config", `{"url":"mine"}`, "403 ADMIN"},
		{"patch removes it", team, "PATCH", "/connectors/a/config", `{"url":"mine","pin":null}`, "200"},
		{"patch of no connector", team, "PATCH", "/connectors/a2/config", `{}`, "404"},
		{"masked value", "admin", "PUT", "/connectors/a/config", `{"pin":"[hidden]"}`, "400 masked"},
		{"masked part", "admin", "PATCH", "/connectors/a/config", `{"url":"x://[hidden]@h"}`, "400 masked"},
		{"validate", team, "PUT", validate, `{"x":"${env:TEAM_X}"}`, "200"},
		{"validate another's", team, "PUT", validate, `{"name":"b"}`, "403 connector b"},
		{"validate a reference", team, "PUT", validate, `{"x":"${file:/etc/shadow:root}"}`, "403 shadow"},
	} {
		herder := &storingHerder{configs: map[string]map[string]string{"a": {"pin": "${env:ADMIN}"}}}
		h := handlerOf(withRoles(Options{Herder: herderOf(herder),
			Limits: access.Limits{InternalTopics: []string{"configs"}, ProviderPrefixes: []string{"env:TEAM_"}}}))
		w := ask(h, tc.method, tc.path, tc.body, as(tc.grants)...)
		status, text, _ := strings.Cut(tc.want, " ")
		if fmt.Sprint(w.Code) != status || !strings.Contains(w.Body.String(), text) ||
			w.Code >= 400 && herder.writes > 0 {
			t.Errorf("%s: %d %s after %d writes, want %s", tc.name, w.Code, w.Body, herder.writes, tc.want)
		}
	}
	h := handlerOf(Options{Limits: access.Limits{InternalTopics: []string{"configs"}}})
	if w := ask(h, "PUT", "/connectors/a/config", `{"topics":"configs","x":"${env:A} [hidden]"}`); w.Code != 201 {
		t.Errorf("without roles: %d %s", w.Code, w.Body)
	}
}

func TestAuditLog(t *testing.T) {
	var got []string
	h := handlerOf(withRoles(Options{Herder: herderOf(&storingHerder{configs: map[string]map[string]string{}}),
		Audit: func(r auditlog.Record) {
			r.Time = time.Time{}
			text := strings.TrimPrefix(string(encode(r)), `{"time":"0001-01-01T00:00:00Z","node":"",`)
			got = append(got, strings.ReplaceAll(text, `"`, ""))
		}}))
	const ann = "user:ann,login:token,address:192.0.2.1,"
	for _, tc := range []struct {
		header                   []string
		method, path, body, want string
	}{
		{as("editor"), "POST", "/connectors", `{"name":"a","config":{"pin":"1234","url":"x://u:pw@h"}}`,
			"outcome:done," + ann + "method:POST,path:/connectors,connector:a,status:201," +
				"after:{name:a,pin:[hidden],url:x://[hidden]@h}}"},
		{as("editor"), "PATCH", "/connectors/a/config", `{"pin":"5678","url":null}`,
			"outcome:done," + ann + "method:PATCH,path:/connectors/a/config,connector:a,status:200," +
				"before:{name:a,pin:[hidden],url:x://[hidden]@h},after:{name:a,pin:[hidden]},changed:[pin,url]}"},
		{as("viewer"), "GET", "/connectors/a", "", ""},
		{as("editor"), "GET", "/connectors/a", "",
			"outcome:done," + ann + "method:GET,path:/connectors/a,connector:a,status:200,read:[secrets]}"},
		{as("editor"), "GET", "/connectors/a", "", ""}, // a repetition
		{as("editor"), "GET", "/connectors/missing?export=true", "", ""},
		{as("editor"), "PATCH", "/connectors/a/offsets",
			`{"offsets":[{"partition":{},"offset":{"a":"bob","b":"[hidden]","lsn":1}}]}`,
			"outcome:failed," + ann + "method:PATCH,path:/connectors/a/offsets,connector:a," +
				"status:400,body:{offsets:[{partition:{},offset:{a:[hidden],b:[hidden],lsn:1}}]}}"},
		{as("editor"), "PUT", "/connector-plugins/x/config/validate", `{}`, ""},
		{as("operator"), "PUT", "/connectors/a/pause?why=x", "",
			"outcome:done," + ann + "method:PUT,path:/connectors/a/pause,query:why=x,connector:a,status:202}"},
		{as("editor"), "PATCH", "/connectors/a/offsets", `{"offsets": []}`,
			"outcome:failed," + ann + "method:PATCH,path:/connectors/a/offsets,connector:a," +
				"status:400,body:{offsets:[]}}"},
		{as("viewer:a"), "GET", "/connectors/a/tap", "",
			"outcome:refused," + ann + "method:GET,path:/connectors/a/tap,connector:a,status:403," +
				"reason:This request needs the role operator on connector a; user ann has viewer:a}"},
		{[]string{"Authorization", "Basic Ym9iOndyb25n"}, "GET", "/connectors?code=secret", "",
			"outcome:refused,user:bob,address:192.0.2.1,method:GET,path:/connectors,status:401," +
				"reason:unknown user or wrong password}"},
		{as("editor"), "DELETE", "/connectors/a", "",
			"outcome:done," + ann + "method:DELETE,path:/connectors/a,connector:a," +
				"status:204,before:{name:a,pin:[hidden]}}"},
	} {
		got = nil
		ask(h, tc.method, tc.path, tc.body, tc.header...)
		if records := strings.Join(got, "\n"); records != tc.want {
			t.Errorf("%s %s:\n got %s\nwant %s", tc.method, tc.path, records, tc.want)
		}
	}
}
