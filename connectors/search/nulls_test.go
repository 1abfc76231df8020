package search

import (
	"strings"
	"testing"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/search/internal/settings"
	"github.com/troupeio/troupe/internal/testrig/searchtest"
)

func TestReplacedNullIsALoss(t *testing.T) {
	n := data.NewSchema(data.Int32).Optional().Default(data.OfInt32(5)).MustBuild()
	decimal := data.NewSchema(data.Bytes).Name("org.apache.kafka.connect.data.Decimal").
		Param(data.ScaleParameter, "2").Optional().MustBuild()
	for _, other := range []*data.Schema{data.OptionalStringSchema, decimal} { // one for each writer of documents
		s := data.NewStructSchema().Field("n", n).Field("other", other).MustBuild()
		for _, class := range []settings.Class{settings.Confluent, settings.Aiven3, settings.Aiven4} {
			for replace, want := range map[string]string{"true": `{"n":5,`, "false": `{"n":null,`} {
				p := searchtest.NewProxy(t, "")
				r := start(t, class, p.URL, "schema.ignore=false replace.null.with.default="+replace)
				record := r.record("key")
				record.ValueSchema, record.Value = s, data.OfStruct(data.NewStruct(s, make([]data.Value, 2)))
				must(t, r.deliver(record))
				var sent string
				for _, request := range p.Requests() {
					sent += string(request.Body)
				}
				if !strings.Contains(sent, want) || replace == "false" && strings.Contains(sent, "null_value") {
					t.Errorf("with %s the task sent %s", replace, sent)
				}
				l := r.Losses()
				if replace == "false" && len(l) > 0 ||
					replace == "true" && (len(l) != 1 || l[0].Cure.Settings[settings.ReplaceNullKey] != "false") {
					t.Errorf("with %s the losses are %+v", replace, l)
				}
			}
		}
	}
}
