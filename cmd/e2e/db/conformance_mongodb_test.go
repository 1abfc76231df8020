package db

import (
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

func mongoSuites() map[string]suites {
	ids := []string{`null`, `1.5`, `2`, `"$a"`, `{"b": 1}`, `{"$oid": "507f1f77bcf86cd799439011"}`, `true`}
	all := map[string]suites{}
	for _, class := range []string{mongotest.Sink, mongotest.Source, mongotest.Debezium} {
		var db *mongotest.DB
		all[simpleName(class)] = suites{"mixed ids": {Records: len(ids) + 1,
			Config: func(t testing.TB) map[string]string {
				if db = mongotest.Shared(t); class != mongotest.Sink {
					db.Insert("a", ids...)
					db.Insert("b", "0")
				}
				return db.Config(class, "")
			},
			Unreachable: func(t testing.TB) map[string]string {
				uri := "mongodb://" + tcptest.FreeAddr(t) + "/?serverSelectionTimeoutMS=50"
				return settings("connection.uri", uri, "mongodb.connection.string", uri)
			},
			Identify: func(r *data.Record) string { return r.Topic + r.Key.String() },
			BadValue: func() (*data.Schema, data.Value) { return data.StringSchema, data.OfString("no document") },
			Written: func(testing.TB, map[string]string) (numbers []int) {
				for _, d := range db.All("records") {
					numbers = append(numbers, int(d.Lookup("id").Int64()))
				}
				return numbers
			},
		}}
	}
	return all
}
