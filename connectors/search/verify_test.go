package search

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/search/internal/settings"
	"github.com/troupeio/troupe/connectors/search/internal/sink"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// checked starts a task and a checker for the index NAME.
func (c cluster) checked(class settings.Class, pairs string) (*rig, rowcheck.Checker) {
	pairs = c.named("topics=NAME behavior.on.null.values=delete " + pairs)
	checker, err := sink.NewConnector(class).RowChecker(configOf(c.server.URL, pairs))
	must(c.t, err)
	c.t.Cleanup(checker.Close)
	return start(c.t, class, c.server.URL, pairs), checker
}

// wantChecks requires the results of the records, followed by the ids in the index.
func (c cluster) wantChecks(checker rowcheck.Checker, records []data.Record, want string) {
	c.t.Helper()
	checks, err := checker.Check(c.t.Context(), records, []string{"ignored"})
	must(c.t, err)
	var words, ids []string
	for _, check := range checks {
		result := []string{"equal", "missing", "changed", "removal", "unfit"}[check.Result]
		words = append(words, strings.Join(append([]string{string(check.ID), result}, check.Columns...), ":"))
	}
	must(c.t, checker.Rows(c.t.Context(), c.name, func(id rowcheck.RowID) error {
		ids = append(ids, string(id))
		return nil
	}))
	if slices.Sort(ids); fmt.Sprint(words, ids) != want {
		c.t.Errorf("got  %v %v\nwant %s", words, ids, want)
	}
}

func TestCheckerFindsDamagedDocuments(t *testing.T) {
	for method, added := range map[string]string{"insert": "changed:own", "upsert": "equal"} {
		t.Run(method, func(t *testing.T) {
			c := newCluster(t)
			r, checker := c.checked(confluent, "write.method="+method)
			records := []data.Record{r.record("a"), r.record("b"), r.record("c"), r.record("d")}
			c.wantChecks(checker, records[:1], "[a:missing] []")
			c.do("PUT", "/NAME", `{"settings":{"refresh_interval":-1}}`)
			must(t, r.deliver(slices.Clone(records)...))
			c.wantChecks(checker, records, "[a:equal b:equal c:equal d:equal] [a b c d]")
			c.do("PUT", "/NAME/_doc/a", `{"ignored":1, "n":0.0, "empty":null}`)
			c.do("PUT", "/NAME/_doc/b", `{"n":"1"}`)
			c.do("PUT", "/NAME/_doc/c", `{"n":2,"own":1}`)
			c.do("DELETE", "/NAME/_doc/d", "")
			c.do("PUT", "/NAME/_doc/e", `{}`)
			records = append(records, r.record("e"), r.record("f"))
			records[4].Value, records[5].Value = data.Null, data.OfString("no object")
			c.wantChecks(checker, records, "[a:equal b:changed:n c:"+added+" d:missing e:removal f:unfit] [a b c e]")
		})
	}
}

func TestCheckerOfRoutedDocumentsWithoutSources(t *testing.T) {
	c := newCluster(t)
	c.do("PUT", "/NAME", `{"settings":{"number_of_shards":3},"mappings":{"_source":{"enabled":false}}}`)
	r, checker := c.checked(aiven4, "routing.type=value "+settings.RoutingPointerKey+"=/n")
	records := []data.Record{r.record("a"), r.record("b"), r.record("c")}
	must(t, r.deliver(slices.Clone(records)...))
	c.wantChecks(checker, append(records, r.record("d")), "[a:equal b:equal c:equal d:missing] [a b c]")
	if checker.Target(c.name).ExistenceOnly == "" {
		t.Error("the checker claims to have compared the values")
	}
	_, err := sink.NewConnector(confluent).RowChecker(configOf(c.server.URL, "key.ignore=true"))
	if !rowcheck.Refused(err) {
		t.Errorf("with key.ignore: %v", err)
	}
}
