package mongodb_test

import (
	"regexp"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/json"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/internal/testrig/cdctest"
	"github.com/troupeio/troupe/internal/testrig/mongogolden"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
)

// varying matches the tokens, times and run ids.
var varying = regexp.MustCompile(`82[0-9A-F]{30,}|"(ts_.s|ord|wallTime)":\d+|wallTime\\": [^}]*|` +
	`clusterTime\\?":[^}]*|runId":"[^"]*`)

func TestRecordedSources(t *testing.T) {
	for _, class := range []string{source, debezium} {
		for _, run := range mongogolden.Read[mongogolden.Run](t, shortNames[class]+".jsonl") {
			t.Run(shortNames[class], func(t *testing.T) { replay(t, class, run) })
		}
	}
}

func replay(t *testing.T, class string, run mongogolden.Run) {
	cases := mongogolden.Read[struct{ Before, Changes []string }](t, "cases.json")[0]
	db := mongotest.Shared(t)
	execute := func(commands []string) {
		for _, text := range commands {
			command, err := document.Parse(text)
			db.Must(command, err)
			db.Must(db.RunCommand(t.Context(), bson.Raw(command)).Raw())
		}
	}
	rename := strings.NewReplacer("golden", db.Name()).Replace
	config := db.Config(class, "", "troupe.debezium.release", "3.4")
	for name, value := range run.Config {
		config[rename(name)] = rename(value)
	}
	execute(cases.Before)
	k := cdctest.StartAfter(t, plugin(class), config, nil)
	k.Until("the copy", func() bool { return len(k.Records) > 0 })
	execute(cases.Changes)
	c, err := json.New(map[string]string{"replace.null.with.default": "false"}, false)
	db.Must(c, err)
	for i, r := range k.Take(len(run.Records)) {
		recorded := run.Records[i]
		got, want := mongogolden.RecordOf(t, c, &r).Text(), rename(recorded.Text())
		if varying.ReplaceAllString(got, "*") != varying.ReplaceAllString(want, "*") {
			t.Fatalf("record %d with %v:\n got %s\nwant %s", i, run.Config, got, want)
		}
		for ours, members := range map[*data.MapValue]map[string]any{r.SourcePartition: recorded.Partition,
			r.SourceOffset.Map(): recorded.Offset} {
			for name, value := range members {
				if _, ok := ours.Get(name); !ok && value != nil {
					t.Errorf("record %d: %s lacks %s", i, data.OfMap(ours), name)
				}
			}
		}
	}
	k.Lost()
}
