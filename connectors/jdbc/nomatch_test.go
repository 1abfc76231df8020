package jdbc

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupeio/troupe/connectors"
)

// waitingContext remembers what the connector waits for.
type waitingContext struct {
	connectors.ConnectorContext
	reason string
}

func (c *waitingContext) Waiting(reason string) { c.reason = reason }

// TestNoTableMatches: the connector names each entry that matches no table, and the tables that there are.
func TestNoTableMatches(t *testing.T) {
	path := filepath.Join(t.TempDir(), "db")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	url := "jdbc:sqlite:" + path
	run(t, url, "CREATE TABLE customers (id int)", "CREATE TABLE orders (id int)")
	for name, row := range map[string]struct {
		config map[string]string
		want   string
	}{
		"all match": {map[string]string{whitelistKey: "orders,customers"}, ""},
		"one of two": {map[string]string{whitelistKey: "customers,ordres"},
			"ordres (setting table.whitelist); it has orders, customers"},
		"a pattern": {map[string]string{includeKey: "shop.*"},
			"shop.* (setting table.include.list); it has customers, orders"},
		"all are excluded": {map[string]string{blacklistKey: "orders,customers"},
			"the settings table.blacklist=orders,customers; it has customers, orders"},
		"a filter": {map[string]string{whitelistKey: "orders", typesKey: "VIEW"},
			"orders (setting table.whitelist); the user sees no table with table.types=VIEW"},
	} {
		t.Run(name, func(t *testing.T) {
			config := map[string]string{urlKey: url, prefixKey: "p", modeKey: bulk}
			maps.Copy(config, row.config)
			cc, c := &waitingContext{ConnectorContext: newContext(t), reason: "stale"},
				&SourceConnector{vendor: confluent}
			if err := c.Start(t.Context(), cc, config); err != nil {
				t.Fatal(err)
			}
			if _, err := c.TaskConfigs(t.Context(), 1); err != nil {
				t.Fatal(err)
			}
			if row.want != "" {
				row.want = "no table in SQLite at " + path + " matches " + row.want
			}
			if cc.reason != row.want {
				t.Errorf("got  %s\nwant %s", cc.reason, row.want)
			}
		})
	}
}
