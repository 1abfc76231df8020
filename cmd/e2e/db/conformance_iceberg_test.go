package db

import (
	"encoding/json"
	"maps"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/testrig/icebergtest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

func icebergSuites() map[string]suites {
	var catalog *icebergtest.Catalog
	return map[string]suites{"IcebergSink": {"append": {
		Config: func(t testing.TB) map[string]string {
			catalog = icebergtest.New(t)
			config := settings("iceberg.tables", "db.records", "iceberg.tables.auto-create-enabled", "true",
				"iceberg.control.commit.interval-ms", "50")
			maps.Copy(config, catalog.Settings())
			return config
		},
		Unreachable: func(t testing.TB) map[string]string {
			return settings("iceberg.catalog.uri", "http://"+tcptest.FreeAddr(t))
		},
		BadValue: func() (*data.Schema, data.Value) { return data.StringSchema, data.OfString("no row") },
		Written: func(t testing.TB, _ map[string]string) (numbers []int) {
			for _, row := range catalog.Rows(t, "db.records", icebergtest.JavaOnly) {
				id, _ := row["id"].(json.Number).Int64()
				numbers = append(numbers, int(id))
			}
			return numbers
		},
		MaxMemory: 48 << 20, // includes the Parquet writer of a commit in progress
	}}}
}
