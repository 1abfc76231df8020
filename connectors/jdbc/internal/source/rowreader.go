package source

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// keysPerQuery bounds the terms of a lookup's condition.
const keysPerQuery = 200

// rowReader implements [rowcheck.Reader].
type rowReader struct {
	session
	list   func(context.Context) ([]database.Name, error)
	tables map[string]*reader
}

// NewRowReader returns a reader of the tables that list returns, or a refusal. It does not connect.
func NewRowReader(c Config, list func(context.Context) ([]database.Name, error)) (rowcheck.Reader, error) {
	stamped := c.Mode == Timestamp || c.Mode == TimestampIncrementing
	switch {
	case c.Query != "":
		return nil, rowcheck.Refuse("the source has %s, so its rows have no primary key", c.querySetting())
	case c.QuerySuffix != "":
		return nil, rowcheck.Refuse("the source has query.suffix, which may omit rows")
	case c.Server.Kind == database.SQLServer:
		return nil, rowcheck.Refuse("tables in SQL Server cannot be verified")
	case stamped && (c.TimestampNow || c.TimestampInitial.UnixMilli() > 0),
		c.Mode == Incrementing && c.IncrementingInitial > 0:
		return nil, rowcheck.Refuse("the source has an initial timestamp or id, so it omits the earlier rows")
	}
	return &rowReader{session: session{c: &c}, list: list}, nil
}

func (k *rowReader) Close() { k.end(context.Background()) }

// add returns the reader of a table.
func (k *rowReader) add(name database.Name) *reader {
	if k.tables == nil {
		k.tables = map[string]*reader{}
	}
	if k.tables[name.String()] == nil {
		clock := newClock(k.c.Server.Zone, k.c.Gregorian)
		k.tables[name.String()] = newReader(k.c, slog.New(slog.DiscardHandler), clock, name)
	}
	return k.tables[name.String()]
}

func (k *rowReader) Tables(ctx context.Context) (tables []rowcheck.Table, _ error) {
	names, err := k.list(ctx)
	for _, name := range names {
		tables = append(tables, rowcheck.Table{Name: name.String(), Topic: k.add(name).template.Topic})
	}
	return tables, retriableOutage(err)
}

func retriableOutage(err error) error {
	if err != nil && (outage(err) || lockedOut(err)) {
		return connectors.Retriable(err)
	}
	return err
}

func (k *rowReader) KeyColumns(ctx context.Context, table string) (names []string, _ error) {
	r := k.tables[table]
	err := k.use(ctx, func(ctx context.Context, l link) (err error) {
		r.primary, err = l.primaryKey(ctx, r.name)
		return err
	})
	for _, column := range r.primary {
		names = append(names, column.name)
	}
	if err == nil && names == nil {
		return nil, rowcheck.Refuse("the table %s has no primary key", table)
	}
	return names, retriableOutage(err)
}

// read passes the rows of a query to each, with their sizes. Once each returns false, it skips the rest.
func (k *rowReader) read(ctx context.Context, q *keyQuery, text string, each func(rowcheck.SourceRow, int) bool) error {
	if q.err != nil {
		return q.err
	}
	return retriableOutage(k.use(ctx, func(ctx context.Context, l link) error {
		result, err := l.query(ctx, q.reader, text, q.args)
		if err != nil {
			return statementError{err}
		}
		return l.use(func() error {
			for wanted := true; ; {
				if more, err := result.next(); err != nil {
					return statementError{err}
				} else if !more {
					return nil
				}
				if wanted {
					row, err := q.sourceRow(result)
					if err != nil {
						return err
					}
					wanted = each(row, q.size)
				}
			}
		})
	}))
}

// sourceRow converts the current row.
func (q *keyQuery) sourceRow(result rows) (_ rowcheck.SourceRow, err error) {
	q.Begin(q.size)
	q.schema = result.schema()
	value, slots := q.Struct(q.schema)
	if q.size, err = result.read(&q.maker, slots); errors.Is(err, errReshaped) {
		return q.sourceRow(result)
	}
	record := q.template
	record.ValueSchema, record.Value = q.schema, data.OfStruct(value)
	return rowcheck.SourceRow{Key: joinKey(result.trailing(len(q.primary))), Snapshot: record, AsUpdate: record}, err
}

func (k *rowReader) Scan(ctx context.Context, table string, after rowcheck.Key, n int,
) (found []rowcheck.SourceRow, next rowcheck.Key, _ error) {
	q, total := &keyQuery{reader: k.tables[table]}, 0
	n = min(n, 1+rowcheck.ChunkBytes/(q.size+1)) // by the size of the previous row
	text := q.text(q.after(after), n)
	err := k.read(ctx, q, text, func(row rowcheck.SourceRow, size int) bool {
		if found, total = append(found, row), total+size; len(found) == n || total >= rowcheck.ChunkBytes {
			next = row.Key
		}
		return next == ""
	})
	return found, next, err
}

func (k *rowReader) Lookup(ctx context.Context, table string, keys []rowcheck.Key,
) (found []rowcheck.SourceRow, _ error) {
	for batch := range slices.Chunk(keys, keysPerQuery) {
		q, alternatives := &keyQuery{reader: k.tables[table]}, make([]string, len(batch))
		for i, key := range batch {
			alternatives[i] = q.prefix(key, len(q.primary), " = ")
		}
		err := k.read(ctx, q, q.text(alternatives, len(batch)), func(row rowcheck.SourceRow, _ int) bool {
			if slices.Contains(batch, row.Key) {
				found = append(found, row)
			}
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// Deletion returns nothing, because polls do not see deletes. For the same reason, no key needs to be guessed.
func (k *rowReader) Deletion(string, rowcheck.Key) []data.Record { return nil }
func (k *rowReader) KeyOf(string, []string) (rowcheck.Key, bool) { return "", false }

func (k *rowReader) Describe(_ string, key rowcheck.Key) string {
	return strings.Join(splitKey(key), ",")
}
