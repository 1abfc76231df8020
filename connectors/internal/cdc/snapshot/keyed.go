package snapshot

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// keysPerQuery bounds the terms of a query's condition.
const keysPerQuery = 200

// KeyedScan is a [Scan] that troupe verify can use. KeyRow and KeyOf also work after the connection is closed.
type KeyedScan interface {
	Scan
	// Only returns a scan of the rows whose keys the server considers equal to one of these.
	Only(keys []Key) (Scan, error)
	// KeyRow returns a row that has only the key's columns.
	KeyRow(k Key) ([]data.Value, error)
	// KeyOf returns the key with one text for each of its columns, or nil if the server might reject it. Bytes are
	// written as \x and hexadecimal digits.
	KeyOf(values []string) Key
}

// openKeyed opens a table in the connection's view.
func openKeyed(ctx context.Context, conn Conn, id cdc.TableID, selection Selection) (KeyedScan, error) {
	scan, err := conn.Open(ctx, id, selection)
	if err != nil {
		return nil, err
	}
	keyed, ok := scan.(KeyedScan)
	if !ok || scan.Order().Signature == "" {
		return nil, rowcheck.Refuse("the table %s has no primary key that can be read in ranges", id)
	}
	return keyed, nil
}

// readKeys returns each row that the keys select, once.
func readKeys(ctx context.Context, scan KeyedScan, keys []Key) (rows []Row, _ error) {
	var arena cdc.Arena
	read := make(map[string]bool, len(keys))
	for batch := range slices.Chunk(keys, keysPerQuery) {
		selected, err := scan.Only(batch)
		if err != nil {
			return nil, err
		}
		unread, err := selected.Count(ctx, len(batch))
		if err != nil {
			return nil, err
		}
		err = selected.Read(ctx, Range{}, &arena, func(row *Row) error {
			if unread--; !read[string(row.Key)] {
				read[string(row.Key)] = true
				rows = append(rows, Row{row.Table, row.Values, bytes.Clone(row.Key), row.Size})
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		if unread > 0 { // a row that was skipped must not count as deleted
			return nil, errors.New("a row of the table cannot be converted")
		}
	}
	return rows, nil
}

// keyedByPrimary reports whether the records' key is the primary key. Only then does a key determine its deletion.
func keyedByPrimary(scan Scan) bool {
	return slices.Equal(slices.Sorted(slices.Values(scan.Table().Key)),
		slices.Sorted(slices.Values(scan.Order().Primary)))
}
