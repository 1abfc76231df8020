package sink

import (
	"context"
	"fmt"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/copied"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// original is one version of a source's table in a database copy.
type original struct {
	copied.Source
	text       string // of the definition
	definition *tablecopy.Definition
	fields     []string // the names of its columns in records
	targets    []*target
}

// routeCopy sets the original of a change event, and returns its table.
func (r *router) routeCopy(e *event) (_ []*target, err error) {
	if e.Value.IsNull() { // the delete event has preceded it
		return nil, nil
	}
	info, text := logical.Member(e.Value, "source"), ""
	source := copied.Source{Schema: logical.Member(info, "schema").Str(), Name: logical.Member(info, "table").Str()}
	if source.Schema == "" {
		source.Schema = logical.Member(info, "db").Str()
	}
	if e.schema != nil {
		text, _ = e.schema.Param(tablecopy.Parameter)
	}
	if e.original = r.originals[source]; e.original == nil || e.original.text != text {
		if e.original, err = r.newOriginal(source, text, e.schema); err != nil {
			return nil, err
		}
	}
	if len(e.original.definition.Key) == 0 {
		r.losses.Add(connectors.Finding{Code: finding.RowsMissing, Subject: e.original.targets[0].Name,
			Message: "Changes of " + source.String() + " were skipped, because it has no key.",
			Cure:    advice.Outside("Add a primary key to the source's table, or exclude it.")})
		return nil, nil
	}
	return e.original.targets, nil
}

func (r *router) newOriginal(source copied.Source, text string, row *data.Schema) (_ *original, err error) {
	if text == "" || source.Name == "" {
		return nil, data.Errorf("it is not a change event with a table definition, which %s needs; set %s=true on "+
			"the source, and use Avro or JSON with schemas", tablecopy.TargetSetting, tablecopy.SourceSetting)
	}
	o := &original{Source: copied.Source{Schema: strings.Clone(source.Schema), Name: strings.Clone(source.Name)},
		text: text}
	for _, f := range row.Fields() {
		o.fields = append(o.fields, f.Name)
	}
	if o.definition, err = tablecopy.Decode(text, o.fields); err == nil {
		err = settings.CheckName(o.Target(r.config))
	}
	if err != nil {
		return nil, data.Errorf("its table cannot be copied: %v", err)
	}
	o.targets, r.originals[o.Source] = []*target{r.target(o.Target(r.config))}, o
	return o, nil
}

// createCopy creates the missing table of a change event.
func (t *Task) createCopy(ctx context.Context, target *target, e *event) error {
	if e.OriginalOffset > 0 {
		connectors.ReportLoss(t.tc, connectors.Finding{Code: finding.RowsMissing, Subject: target.Name,
			Message: "The table " + target.Name + " was missing, and was created without its topic's earlier rows.",
			Cure: advice.Outside("Request a snapshot of the table from the source connector, unless a migration " +
				"has started one.")})
		if err := connectors.AwaitLosses(ctx, t.tc); err != nil {
			return err
		}
	}
	return target.loadCreated(ctx, e.original.Create(ctx, t.shared.Catalog, t.config, e.original.definition))
}

// follow gives a table the columns of its original.
func (t *Task) follow(ctx context.Context, target *target, o *original) error {
	if problem := o.Conflict(target.table); problem != nil {
		return copyError(problem.Message, problem.Fix)
	}
	for range schemaAttempts {
		base := target.table
		m := copied.Migrate(*base.Schema(), base.LastColumnID, o.definition)
		if !m.Changed {
			aliases := make(map[int][]string, len(o.fields))
			for i, f := range m.Schema.Fields {
				aliases[f.ID] = o.fields[i : i+1]
			}
			target.bind(base.Schema(), aliases)
			target.followed = o
			return nil
		}
		if t.replaying {
			return data.Errorf("the table was migrated after this record")
		}
		if m.Rekeyed {
			if err := t.clearForNewKey(ctx, target, o); err != nil {
				return err
			}
		}
		if err := target.commitSchema(ctx, m.Schema, m.LastColumnID); err != nil {
			return err
		}
	}
	return schemaConflicts()
}

// clearForNewKey drops the uncommitted rows of a table that has no others. They come from records with the old key
// that the task reads again after the user has dropped the table.
func (t *Task) clearForNewKey(ctx context.Context, target *target, o *original) error {
	if err := t.await(ctx, t.putMustYield); err != nil {
		return err
	}
	if _, committed := target.table.Ref(target.Branch); committed || target.written.Load() {
		return copyError(fmt.Sprintf("The source's table %s has another key than %s.", o.Source, target.Name),
			"Drop "+target.Name+"; the source's snapshot after a migration fills it again.")
	}
	if target.batch != nil {
		t.keys -= target.batch.Keys()
		target.batch.Release()
	}
	return nil
}

func copyError(message, fix string) error {
	cure := fix + " Then restart the task."
	return advice.With(connectors.ConfigError("%s %s", message, cure), advice.SchemaMismatch, advice.Restart(cure))
}
