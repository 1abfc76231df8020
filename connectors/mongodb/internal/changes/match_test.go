package changes

import (
	"testing"

	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
)

func TestPipelineExcludesByName(t *testing.T) {
	for stages, want := range map[string]string{
		`{$match: {operationType: "insert"}}`:                         "ab",
		`{$match: {operationType: "insert", "ns.coll": "a"}}`:         "a",
		`{$match: {ns: {$eq: {db: "d", coll: "b"}}}}`:                 "b",
		`{$match: {$or: [{"ns.coll": "a"}, {x: 1}]}}`:                 "ab",
		`{$match: {$nor: [{"ns.coll": "a"}, {"ns.db": "d", x: 1}]}}`:  "b",
		`{$match: {$and: [{"ns.db": {$ne: "d"}}, {x: 1}]}}`:           "",
		`{$match: {"ns.coll": {$in: [/^A/i, "c"]}}}`:                  "a",
		`{$match: {"ns.coll": {$nin: ["a"]}}}`:                        "b",
		`{$match: {"ns.coll": {$regex: "^a$"}}}`:                      "a",
		`{$match: {"ns.coll": {$not: {$regex: /A/, $options: "i"}}}}`: "b",
		`{$match: {"ns.coll": /^(?!a)/}}`:                             "b",
		`{$match: {"ns.coll": {$not: {$gt: "a"}}}}`:                   "ab",
		`{$unset: "x"}, {$match: {"ns.coll": "a"}}`:                   "a",
		`{$set: {"ns.coll": "a"}}, {$match: {"ns.coll": "a"}}`:        "ab",
	} {
		pipeline, err := document.ParseList("[" + stages + "]")
		o, got := Options{Pipeline: pipeline}, ""
		for _, name := range []string{"a", "b"} {
			if o.streams(server.Namespace{Database: "d", Collection: name}) {
				got += name
			}
		}
		if got != want || err != nil {
			t.Errorf("%s: got %q, %v, want %q", stages, got, err, want)
		}
	}
}
