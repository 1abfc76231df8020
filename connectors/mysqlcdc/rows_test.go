package mysqlcdc_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/troupeio/troupe/internal/testrig/cdctest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

func TestRowsAreReadSettledAndResent(t *testing.T) {
	onBoth(t, func(t *testing.T, kind dbtest.Kind) {
		r := sharedRig(t, kind)
		// With this setting no change supersedes a waiting row, so the two are merged.
		r.stream("skip.messages.without.change", "true").CheckRows(t, func(statement string) error {
			_, err := r.session.ExecContext(t.Context(), statement)
			return err
		})
	})
}

func TestRowReaderHasTheStreamsForms(t *testing.T) {
	onMariaDB(t, func(t *testing.T, kind dbtest.Kind) {
		r := sharedRig(t, kind)
		kafka := kfake.MustCluster(kfake.NumBrokers(1))
		t.Cleanup(kafka.Close)
		task := r.stream("troupe.column.types", "declared",
			"schema.history.internal", "io.debezium.storage.kafka.history.KafkaSchemaHistory",
			"schema.history.internal.kafka.topic", r.server.Name,
			"schema.history.internal.kafka.bootstrap.servers", kafka.ListenAddrs()[0])
		r.exec("CREATE TABLE b (id DOUBLE(9,2) PRIMARY KEY, v BOOLEAN)", "INSERT INTO b VALUES (-0.01, TRUE)")
		want := task.Take(1)[0]
		reader, tables := task.RowReader()
		rows, _, err := reader.Scan(t.Context(), tables[1].Name, "", 2)
		if err != nil {
			t.Fatal(err)
		}
		got, deletion := rows[0].Snapshot, reader.Deletion(tables[1].Name, rows[0].Key)[0]
		if !cdctest.Field(got.Value, "after").Equal(cdctest.Field(want.Value, "after")) || !deletion.Key.Equal(want.Key) {
			t.Errorf("read %v with the key %v, and streamed %v", got.Value, deletion.Key, want.Value)
		}
	})
}
