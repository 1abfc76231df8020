package sink_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/connectortest"
)

func TestReplacedNullIsALoss(t *testing.T) {
	schema := data.NewStructSchema().Field("id", data.Int32Schema).
		Field("n", data.NewSchema(data.Int32).Optional().Default(data.OfInt32(5)).MustBuild()).MustBuild()
	for _, c := range []struct {
		class, setting, value string
		n                     data.Value
		row, cure             string
	}{
		{confluent, "max.retries", "0", data.Null, "1 5", "Set replace.null.with.default=false"},
		{aiven, "max.retries", "0", data.Null, "1 5", "io.confluent.connect.jdbc.JdbcSinkConnector"},
		{confluent, "replace.null.with.default", "false", data.Null, "1 NULL", ""},
		{confluent, "fields.whitelist", "id", data.Null, "1", ""},
		{confluent, "max.retries", "0", data.OfInt32(2), "1 2", ""},
	} {
		path := filepath.Join(t.TempDir(), "db")
		d := openSQLite(t, path)
		tc := connectortest.NewContext(t)
		task := startIn(t, tc.Sink(), c.class, map[string]string{
			"connection.url": "jdbc:sqlite:" + path, "topics": "t", "auto.create": "true", c.setting: c.value})
		if err := task.Put(t.Context(), []data.Record{rec(schema, data.OfInt32(1), c.n)}); err != nil {
			t.Fatal(err)
		}
		same(t, c.setting, rowsOf(t, d, "t"), []string{c.row})
		if l := tc.Losses(); c.cure == "" && len(l) > 0 ||
			c.cure != "" && (len(l) != 1 || l[0].Subject != "n in the sink" ||
				!strings.Contains(l[0].Cure.Text, c.cure)) {
			t.Errorf("%+v: the losses are %+v", c, l)
		}
	}
}
