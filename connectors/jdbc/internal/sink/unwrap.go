package sink

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/advice"
)

// adviseUnwrap replaces the cures of an error if a class that needs flat rows has got a change event. A table with a
// column named after is meant to store the events.
func (t *tables) adviseUnwrap(d *target, r *data.Record, err error) error {
	if t.c.Debezium != nil || transient(err) || d != nil && d.table != nil && d.table.column("after") != nil {
		return err
	}
	event, ok := new(logical.EnvelopeReader).Read(r.Value)
	if class := connectors.ClassOf(err); !ok || class != connectors.Configuration && class != connectors.Poison {
		return err
	}
	c := t.c
	cure := advice.Set("To write the rows of the change events, add the ExtractNewRecordState transform.")
	aliases := slices.Clone(c.Transforms)
	add := func(alias string, settings ...string) {
		for slices.Contains(aliases, alias) {
			alias += "_"
		}
		aliases = append(aliases, alias)
		for pair := range slices.Chunk(settings, 2) {
			cure.Settings["transforms."+alias+"."+pair[0]] = pair[1]
		}
	}
	add("unwrap", "type", "io.debezium.transforms.ExtractNewRecordState", "replace.null.with.default", "false")
	if table := logical.Member(event.Source, "table"); c.TableFormat == "${topic}" && len(c.Tables) == 0 && !c.Normalize &&
		strings.HasSuffix(r.Topic, "."+table.String()) {
		if cure.Text += " Give the table the name that it has in the source."; c.OneTopic {
			cure.Settings["table.name.format"] = table.String()
		} else {
			add("table", "type", "org.apache.kafka.connect.transforms.RegexRouter", "regex", ".*[.](.*)", "replacement", "$1")
		}
	}
	cure.Settings["transforms"] = strings.Join(aliases, ",")
	if c.Confluent {
		cure.Settings["replace.null.with.default"] = "false"
	}
	if c.Key == "record_key" {
		cure.Settings["delete.enabled"] = "true"
	}
	const hint = "; add the ExtractNewRecordState transform"
	text := strings.TrimSuffix(err.Error(), advice.Of(err).Hint) + "; the record is a change event, not a row" + hint
	return advice.Hinted(connectors.Errorf("%w", &connectors.Error{JavaClass: connectors.JavaClass(err),
		Class: connectors.ClassOf(err), Msg: text}), hint, advice.WrongFormat, cure,
		advice.Outside("Use io.debezium.connector.jdbc.JdbcSinkConnector, which reads change events itself."))
}
