package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/iceberg/internal/rows"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/iceberg/internal/table"
	"github.com/troupeio/troupe/connectors/internal/format/parquetfile"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

const (
	// recheckMissing is the longest time for which a table counts as missing.
	recheckMissing = 5 * time.Second
	// schemaAttempts is the number of conflicts after which a change of the schema reports that it waits.
	schemaAttempts = 5
)

// target is a table that the task writes. A flight uses only its name, its writer and written.
type target struct {
	settings.Table
	config  *settings.Config
	losses  *finding.Stage
	writer  *table.Writer
	written atomic.Bool // the task has committed to the loaded table

	table   *catalog.Table // nil if it does not exist
	fresh   bool           // it was loaded since the last commit and the last Open
	loaded  time.Time
	offsets table.Offsets
	layout  *table.Layout
	encoder *rows.Encoder
	keys    keys
	fitting *data.SchemaCache[bool]                  // the schemas that need no evolution
	dropped map[rows.DroppedField]connectors.Finding // a cache
	// followed is the original for which the encoder was prepared, or nil.
	followed *original
	// blindTopic is a topic whose last update lacked the former values of id columns, or "".
	blindTopic string

	batch *table.Batch // nil without uncommitted rows
	// The prepared event.
	row       []byte
	partition []meta.Value
}

// refresh loads the table unless it is fresh.
func (t *target) refresh(ctx context.Context) error {
	if t.fresh && (t.table != nil || time.Since(t.loaded) < min(recheckMissing, t.config.Interval)) {
		return nil
	}
	return t.load(ctx)
}

func (t *target) waitsForTable() bool { return !t.config.AutoCreate && !t.config.Dynamic }

// formerUUID returns the UUID of the table that another task or run has written, until this task has loaded a table.
// A database copy reports its missing tables in [Task.createCopy].
func (t *target) formerUUID() string {
	if t.table != nil || t.config.Copy {
		return ""
	}
	return t.writer.KnownUUID()
}

// fetch returns the table, or nil if it does not exist. It reports a loss if the former table is gone.
func (t *target) fetch(ctx context.Context) (*catalog.Table, error) {
	former := t.formerUUID() // before the request, during which another task may create the table
	loaded, err := t.writer.Catalog.Load(ctx, t.Name)
	if err != nil && !catalog.IsNotFound(err) {
		return nil, err
	}
	if former != "" && (loaded == nil && !t.waitsForTable() || loaded != nil && loaded.UUID != former) {
		t.writer.ReportDropped()
	}
	return loaded, nil
}

func (t *target) load(ctx context.Context) error {
	t.fresh = false
	loaded, err := t.fetch(ctx)
	if err != nil {
		return err
	}
	if t.table != nil && (loaded == nil || loaded.UUID != t.table.UUID) {
		if loaded == nil && t.waitsForTable() {
			return missingTable() // it may come back
		}
		if t.table = nil; t.written.Swap(false) || len(t.offsets.Positions) > 0 {
			t.writer.ReportDropped()
		}
		return table.ErrStale
	}
	if loaded != nil {
		if err := t.adopt(loaded); err != nil {
			return connectors.ConfigError("%v", err) // not wrapped: no record is at fault
		}
	}
	t.table, t.fresh, t.loaded = loaded, true, time.Now()
	return nil
}

func (t *target) options(aliases map[int][]string) rows.Options {
	c := t.config
	return rows.Options{IgnoreCase: c.IgnoreCase, ForceOptional: c.ForceOptional, Debezium: c.Upsert,
		ReplaceNull: c.ReplaceNull, Aliases: aliases}
}

// adopt prepares the encoding of rows for a table's current schema and spec.
func (t *target) adopt(loaded *catalog.Table) (err error) {
	if err := cmp.Or(loaded.Writable(t.Branch), loaded.CheckStorage()); err != nil {
		return err
	}
	if t.offsets, err = t.writer.Offsets(loaded); err != nil {
		return err
	}
	if t.layout, err = t.writer.NewLayout(loaded); err != nil {
		return err
	}
	t.bind(loaded.Schema(), loaded.MappedNames())
	loaded.Snapshots = nil // only commits need them
	return nil
}

// bind prepares the encoders. aliases are further names of columns, by id.
func (t *target) bind(s *meta.Schema, aliases map[int][]string) {
	var sources []int
	for _, f := range t.layout.Partitioning.Fields {
		sources = append(sources, f.Source)
	}
	o := t.options(aliases)
	t.keys = keys{schema: s, configured: t.IDColumns, options: o}
	o.Tally, t.dropped = t.losses.Tally, make(map[rows.DroppedField]connectors.Finding)
	t.encoder, t.fitting = rows.NewEncoder(s.Fields, o, sources...), data.NewSchemaCache[bool](100)
	t.partition, t.followed = make([]meta.Value, len(sources)), nil
}

func enableCreation() advice.Cure {
	return advice.Set("Create the table, or set "+settings.AutoCreate+"=true.", settings.AutoCreate, "true")
}

func missingTable() error {
	return advice.With(connectors.Retriable(errors.New("it does not exist")), advice.NotFound, enableCreation())
}

// create creates the missing table for an event. It leaves the table missing if the event is to be skipped.
func (t *target) create(ctx context.Context, e *event) error {
	switch {
	case !t.config.AutoCreate && t.config.Dynamic:
		t.losses.Add(lossOf(e.Record, finding.RecordsUnrouted, "their table does not exist", enableCreation()))
		return nil
	case !t.config.AutoCreate:
		t.fresh = false
		return missingTable()
	case e.op > update: // there is nothing to delete
		return nil
	}
	derived, err := t.derive(meta.Schema{}, 0, t.options(nil), e)
	if err != nil {
		return err
	}
	spec, err := meta.NewSpec(&derived.Schema, t.PartitionBy)
	if err != nil {
		return advice.With(data.Errorf("it cannot be created with its partition-by: %v", err), advice.Configuration,
			advice.Edit("Correct the partitioning, or create the table yourself.", settings.PartitionBy))
	}
	return t.loadCreated(ctx, t.writer.Catalog.Create(ctx, t.Name, &derived.Schema, spec, t.config.Create))
}

// loadCreated loads the table after a request to create it. failed is the error of that request, or nil.
func (t *target) loadCreated(ctx context.Context, failed error) error {
	if err := t.load(ctx); err != nil || t.table != nil { // another task may have created it
		return err
	}
	if t.fresh = false; failed == nil {
		return missingTable()
	}
	return fmt.Errorf("creating it: %w", failed)
}

// derive returns the schema that an event needs. A bad record changes no table, so it must fit a changed schema.
func (t *target) derive(base meta.Schema, lastID int, o rows.Options, e *event) (*rows.Evolution, error) {
	derived, err := rows.Evolve(base, lastID, o, e.schema, e.row)
	if err != nil || !derived.Changed {
		return derived, err
	}
	fields, err := rows.ParquetFields(derived.Schema.Fields, nil)
	if err == nil {
		_, err = parquetfile.CompileFields(fields)
	}
	if err == nil {
		_, err = rows.NewEncoder(derived.Schema.Fields, o).Append(nil, e.schema, e.row)
	}
	if err == nil && t.config.Upsert {
		_, err = (&keys{schema: &derived.Schema, configured: t.IDColumns, options: o}).encode(e)
	}
	return derived, err
}

// evolve changes the table's schema until it suits an event.
func (t *target) evolve(ctx context.Context, e *event) error {
	for range schemaAttempts {
		derived, err := t.derive(*t.table.Schema(), t.table.LastColumnID, t.keys.options, e)
		if err != nil || !derived.Changed {
			return err
		}
		if err := t.commitSchema(ctx, derived.Schema, derived.LastColumnID); err != nil {
			return err
		}
	}
	return schemaConflicts()
}

// commitSchema replaces the schema unless that conflicts with another commit, and loads the table again.
func (t *target) commitSchema(ctx context.Context, s meta.Schema, lastColumnID int) error {
	t.fresh = false
	err := t.table.CommitSchema(ctx, s, lastColumnID)
	if err != nil && !catalog.IsConflict(err) && !catalog.IsNotFound(err) {
		return fmt.Errorf("changing its schema: %w", err)
	}
	return t.load(ctx)
}

func schemaConflicts() error {
	return connectors.Retriable(errors.New("changes of its schema keep conflicting with other commits"))
}
