package cdc

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestVerifySharedTable has a second sink write to the table by another address and name. Its rows must stay.
func TestVerifySharedTable(t *testing.T) {
	tier.Proof(t)
	onEach(t, allServers, func(t *testing.T, kind dbtest.Kind) {
		n := startNodeWith(t, harness.With(harness.DistributedProps(t, kafkatest.Shared(t).Addr()),
			"config.providers", "file",
			"config.providers.file.class", "org.apache.kafka.common.config.provider.FileConfigProvider"), false)
		p := newPair(t, n, startDatabase(t, dbtest.KindPostgreSQL), sharedDatabase(t, kind))
		p.fill("items", 30)
		p.addSibling("items")
		p.write("items", "topics.regex", p.name+`\.public\.items`)
		p.expect()
		other, topic, alias := *p, p.name+".public.items2", p.to.server.Name+".items"
		if other.sink += "2"; p.to.isPostgres() {
			p.to.execute("CREATE VIEW entrance AS SELECT * FROM items")
			alias = "public.entrance"
		}
		other.write(alias, "topics.regex", topic, "pk.mode", "none", "insert.mode", "insert", "delete.enabled", "false",
			"connection.url", strings.Replace(p.to.server.URL, "127.0.0.1", "localhost", 1))
		p.to.await("SELECT count(*) FROM items WHERE id = 129")
		repair := func(code int, text string, want int) {
			t.Helper()
			p.troupe(code, text, "verify", p.sink, "--repair", "--force")
			if rows := p.to.number("SELECT count(*) FROM items"); int(rows) != want {
				t.Fatalf("the table has %d rows, want %d", rows, want)
			}
		}
		repair(0, "another sink also writes", 60)

		t.Log("the other sink's records have expired")
		p.troupe(0, "", "stop", other.sink)
		deleted, err := kadm.NewClient(harness.KafkaClient(t, p.node.kafka)).DeleteRecords(t.Context(),
			kadm.Offsets{topic: {0: {Topic: topic, At: -1}}})
		must(t, errors.Join(err, deleted.Error()))
		repair(0, "another sink also writes", 60)

		t.Log("the other sink has a table of that name in another database, and then cannot connect")
		other.to = sharedDatabase(t, kind)
		other.to.execute("CREATE TABLE items (id INT PRIMARY KEY)")
		login := filepath.Join(t.TempDir(), "login")
		must(t, os.WriteFile(login, []byte("user="+other.to.server.User), 0o600))
		other.write("items", "topics.regex", topic, "connection.user", "${file:"+login+":user}")
		repair(0, "repaired", 30)
		p.to.execute("INSERT INTO items VALUES (100, 0, '')")
		must(t, os.WriteFile(login, []byte("user=absent"), 0o600))
		repair(2, "may belong to another sink", 31)
	})
}
