package httpsink

import (
	"testing"

	"github.com/troupeio/troupe/codec/data"
)

func TestReplacedNullIsALoss(t *testing.T) {
	schema := data.NewStructSchema().
		Field("n", data.NewSchema(data.Int32).Optional().Default(data.OfInt32(5)).MustBuild()).MustBuild()
	service := serve(t, nil)
	s := start(t, settings(service.URL))
	for want, n := range []data.Value{data.OfInt32(1), data.Null} {
		r := s.record(0, data.Null, data.OfStruct(data.NewStruct(schema, []data.Value{n})))
		r.ValueSchema = schema
		s.mustDeliver([]data.Record{r})
		if l := s.tc.Losses(); len(l) != want || want > 0 && l[0].Subject != "n in the sink" {
			t.Errorf("after %s the losses are %+v", n, l)
		}
	}
	service.want(t, `{"n":1}`, `{"n":5}`)
}
