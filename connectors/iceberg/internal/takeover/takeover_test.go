package takeover

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

// written is the start of a DATA_WRITTEN event of the group connect-c for the table db.t, with a shortened schema.
const written = eventMagic + "\x00\x0a\"group_id\"" + "0123456789abcdef\x02\x02\x12connect-c" +
	"0123456789abcdef\x0eiceberg\x02\x04db\x00\x02t"

func FuzzEvent(f *testing.F) {
	for i := range written {
		f.Add([]byte(written[:i+1]))
	}
	f.Fuzz(func(t *testing.T, event []byte) {
		table, err := announcedTable(event, "connect-c")
		whole := string(event) == written
		if strings.HasPrefix(written, string(event)) && whole != (table == "db.t" && err == nil) {
			t.Errorf("%q announces %q, %v", event, table, err)
		}
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func baseConfig(uri string) map[string]string {
	return map[string]string{"name": "c", "iceberg.catalog.type": "rest", settings.URI: uri, settings.Tables: "db.t"}
}

// TestCheck has one announcement at offset 0. The end-to-end tests run the real jar.
func TestCheck(t *testing.T) {
	addr, topic := kafkatest.Shared(t).Addr(), fmt.Sprint("control-", time.Now().UnixNano())
	client, err := kgo.NewClient(kgo.SeedBrokers(addr))
	must(t, err)
	defer client.Close()
	_, err = kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, topic)
	must(t, err)
	must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(written)}).FirstErr())
	const (
		refused, passed = "has not committed", "<nil>"
		native          = `,"properties":{"troupe.offsets.c.main":"{}"}`
		snapshot        = `,"current-snapshot-id":2,"snapshots":[{"snapshot-id":2,"timestamp-ms":9999999999999`
		expired         = snapshot + `,"parent-snapshot-id":1}]`
		limit           = "troupe.allowed.topics=orders"
	)
	jar := func(next int) string {
		return fmt.Sprintf(`%s,"summary":{"kafka.connect.offsets.%s.connect-c":"{\"0\":%d}"}}]`, snapshot, topic, next)
	}
	for name, c := range map[string]struct{ metadata, setting, want string }{
		"before the first commit":   {"", "", refused},
		"committed":                 {jar(1), "", passed},
		"behind, after a return":    {jar(0) + native, "", refused},
		"expired before a takeover": {expired, "", refused},
		"expired after a takeover":  {expired + native, "", passed},
		"another group":             {"", settings.ConnectGroup + "=iceberg", passed},
		"no control topic":          {"", settings.ControlTopic + "=absent-" + topic, passed},
		"turned off":                {"", settings.ControlTopic + "=", passed},
		"denied, without a jar":     {"", limit, passed},
		"denied, after the jar":     {jar(1), limit, "may not read"},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				_, _ = fmt.Fprintf(w, `{"defaults":{},"overrides":{},"metadata":{"table-uuid":"u"%s}}`, c.metadata)
			}))
			defer server.Close()
			raw := baseConfig(server.URL)
			raw[settings.ControlTopic] = topic
			setting, value, _ := strings.Cut(cmp.Or(c.setting, "name=c"), "=")
			raw[setting] = value
			config, err := settings.Parse(raw)
			must(t, err)
			tables, err := catalog.New(config.Catalog)
			must(t, err)
			defer tables.Close()
			err = Check(t.Context(), config, tables, map[string]string{"bootstrap.servers": addr})
			if !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}

func TestWarnings(t *testing.T) {
	for setting, warns := range map[string]bool{settings.Upsert: true, settings.CDCField: true,
		settings.Evolve: false} {
		config := baseConfig("http://127.0.0.1:1")
		config[setting] = "true"
		if got := Warnings(t.Context(), config); (got[setting] != "") != warns || !warns && got != nil {
			t.Errorf("%s: %v", setting, got)
		}
	}
}
