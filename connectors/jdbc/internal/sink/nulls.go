package sink

import (
	"slices"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/nulls"
)

// nullWatch finds the nulls that are written as their fields' defaults.
type nullWatch struct {
	values *finding.Stage
	keys   nulls.Scanner // counts in the tally of values
}

// newNullWatch returns nil if the sink keeps nulls.
func newNullWatch(tc connectors.SinkTaskContext, c *Config) *nullWatch {
	const setting = "replace.null.with.default"
	cure := finding.KeepNulls(setting, "false")
	switch {
	case !c.Confluent:
		cure = advice.Edit("Aiven's class cannot keep the NULL: use io.confluent.connect.jdbc.JdbcSinkConnector with "+
			setting+"=false."+finding.ResendText, "connector.class", setting)
	case !c.NullDefaults:
		return nil
	}
	w := &nullWatch{values: finding.NewSinkStage(tc, cure)}
	isKey := func(name string) bool { return len(c.KeyFields) == 0 || slices.Contains(c.KeyFields, name) }
	w.keys = nulls.Scanner{Tally: w.values.Tally, Columns: isKey}
	w.values.Columns = func(name string) bool {
		return len(c.Fields) == 0 || slices.Contains(c.Fields, name) || c.Key == "record_value" && isKey(name)
	}
	return w
}

// reportNulls reports the nulls that the current Put replaces.
func (t *Task) reportNulls() {
	w := t.nulls
	if w == nil {
		return
	}
	for i := range t.records {
		r := &t.records[i]
		if w.values.Scan(r.ValueSchema, r.Value); t.c.Key == "record_key" {
			w.keys.Scan(r.KeySchema, r.Key)
		}
	}
	w.values.Report()
}
