package snapshot

import (
	"context"
	"fmt"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// firstChunkRows bounds a table's first chunk, for which the size of its rows is unknown.
const firstChunkRows = 256

// Detached is a database without a stream.
type Detached interface {
	Connect(ctx context.Context) (Conn, error)
	// Source returns the source struct of a first snapshot's rows, with zero positions.
	Source(id cdc.TableID) data.Value
}

// rowReader implements [rowcheck.Reader].
type rowReader struct {
	run    *cdc.Run
	db     Detached
	conn   Conn // nil while there is none
	tables map[string]*readTable
}

type readTable struct {
	id   cdc.TableID
	scan KeyedScan // the latest; nil until the table has been opened
	rows int       // how many are expected to fit into a chunk
	// streamed is the table as the stream has it. The scan also reads the columns that it omits.
	streamed *cdc.Table
}

// NewReader returns a reader of the captured tables.
func NewReader(r *cdc.Run, db Detached) rowcheck.Reader {
	return &rowReader{run: r, db: db, tables: map[string]*readTable{}}
}

func (r *rowReader) connect(ctx context.Context) (err error) {
	if r.conn == nil {
		r.conn, err = r.db.Connect(ctx)
	}
	return err
}

func (r *rowReader) Close() {
	if r.conn != nil {
		r.conn.Close()
		r.conn = nil
	}
}

func (r *rowReader) Tables(ctx context.Context) (tables []rowcheck.Table, _ error) {
	if err := r.connect(ctx); err != nil {
		return nil, err
	}
	captured, err := r.conn.Tables(ctx)
	if err != nil {
		r.Close()
		return nil, err
	}
	for _, t := range captured {
		if r.run.Settings.IsSignalTable(t.ID) {
			continue
		}
		name := t.ID.String()
		if r.tables[name] == nil {
			r.tables[name] = &readTable{id: t.ID, rows: firstChunkRows}
		}
		tables = append(tables, rowcheck.Table{Name: name, Topic: r.run.Settings.TopicOf(t.ID), Estimate: t.Estimate})
	}
	return tables, nil
}

// inView opens a table in a new view, and calls read.
func (r *rowReader) inView(ctx context.Context, table string, read func(*readTable) error) (err error) {
	t := r.tables[table]
	if t == nil {
		return rowcheck.Refuse("%s: %v", table, errNotCaptured)
	}
	if err := r.connect(ctx); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			r.Close()
		}
	}()
	if _, err := r.conn.Begin(ctx); err != nil {
		return err
	}
	scan, err := openKeyed(ctx, r.conn, t.id, Selection{})
	if err != nil {
		return err
	}
	if t.scan != nil && t.scan.Order().Signature != scan.Order().Signature {
		return fmt.Errorf("the table %s or its primary key was replaced during the run", table)
	}
	if t.streamed = scan.Table(); len(t.streamed.Omitted) > 0 {
		if scan, err = openKeyed(ctx, r.conn, t.id, Selection{First: true}); err != nil {
			return err
		}
	}
	t.scan = scan
	if err := read(t); err != nil {
		return err
	}
	return r.conn.End(ctx)
}

func (r *rowReader) KeyColumns(ctx context.Context, table string) (names []string, err error) {
	if (&core{run: r.run}).overrides()[table] != "" {
		return nil, rowcheck.Refuse("%s selects the rows of %s, so its copy may differ by design", overridesSetting, table)
	}
	err = r.inView(ctx, table, func(t *readTable) error {
		for _, i := range t.scan.Order().Columns {
			names = append(names, t.scan.Table().Columns[i].Name)
		}
		return nil
	})
	return names, err
}

// forms returns the function that turns a table's rows into records.
func (r *rowReader) forms(t *readTable) func(*Row) rowcheck.SourceRow {
	first := cdc.NewBuilder(r.run.Settings, r.db.Source(t.id))
	streamed := first.Varied()
	return func(row *Row) rowcheck.SourceRow {
		out, table := rowcheck.SourceRow{Key: rowcheck.Key(row.Key)}, row.Table
		if len(t.streamed.Omitted) > 0 {
			out.First, table = new(first.Record(cdc.Read, table, row.Values)), t.streamed
		}
		out.Snapshot = first.Record(cdc.Read, table, row.Values)
		out.AsUpdate = streamed.Record(cdc.Update, table, row.Values)
		return out
	}
}

func (r *rowReader) Scan(ctx context.Context, table string, after rowcheck.Key, n int,
) (rows []rowcheck.SourceRow, next rowcheck.Key, err error) {
	err = r.inView(ctx, table, func(t *readTable) (err error) {
		var span Range
		if n = min(n, t.rows); after != "" {
			span.After = Key(after)
		}
		if span.Through, err = t.scan.KeyAt(ctx, span, n); err != nil {
			return err
		}
		rows, next = make([]rowcheck.SourceRow, 0, n), rowcheck.Key(span.Through)
		size, build := 0, r.forms(t)
		err = t.scan.Read(ctx, span, new(cdc.Arena), func(row *Row) error {
			if size >= rowcheck.ChunkBytes {
				next = rows[len(rows)-1].Key
				return nil
			}
			rows, size = append(rows, build(row)), size+row.Size+valueOverhead*len(row.Values)
			return nil
		})
		if size > 0 {
			t.rows = max(1, rowcheck.ChunkBytes/(size/len(rows)))
		}
		return err
	})
	return rows, next, err
}

func (r *rowReader) Lookup(ctx context.Context, table string, keys []rowcheck.Key,
) (rows []rowcheck.SourceRow, err error) {
	list, wanted := make([]Key, len(keys)), make(map[rowcheck.Key]bool, len(keys))
	for i, key := range keys {
		list[i], wanted[key] = Key(key), true
	}
	err = r.inView(ctx, table, func(t *readTable) error {
		found, err := readKeys(ctx, t.scan, list)
		build := r.forms(t)
		for i := range found {
			if wanted[rowcheck.Key(found[i].Key)] {
				rows = append(rows, build(&found[i]))
			}
		}
		return err
	})
	return rows, err
}

func (r *rowReader) Deletion(table string, key rowcheck.Key) []data.Record {
	t := r.tables[table]
	row, err := t.scan.KeyRow(Key(key))
	schema := t.streamed
	if key == "" {
		row = make([]data.Value, len(schema.Columns))
	} else if err != nil {
		return nil
	}
	for _, i := range schema.Key {
		if c := schema.Columns[i]; row[i].IsNull() && c.Schema.Optional() {
			row[i] = cdc.ZeroOf(c.Schema)
		}
	}
	return cdc.NewBuilder(r.run.Settings, r.db.Source(t.id)).Varied().Deletion(schema, row)
}

func (r *rowReader) KeyOf(table string, values []string) (rowcheck.Key, bool) {
	scan := r.tables[table].scan
	if len(values) != len(scan.Order().Columns) || !keyedByPrimary(scan) {
		return "", false
	}
	key := scan.KeyOf(values)
	_, err := scan.KeyRow(key)
	return rowcheck.Key(key), err == nil
}

func (r *rowReader) Describe(table string, key rowcheck.Key) string {
	return r.tables[table].scan.Describe(Key(key))
}
