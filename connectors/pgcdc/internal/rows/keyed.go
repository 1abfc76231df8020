package rows

import (
	"bytes"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/snapshot"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/catalog"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/pgoutput"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/server"
)

var _ snapshot.KeyedScan = (*scan)(nil)

// ConnectDetached opens a connection whose views cannot be compared with a stream.
func ConnectDetached(ctx context.Context, r *cdc.Run, srv *server.Server) (snapshot.Conn, error) {
	return (&database{run: r, server: srv, catalog: catalog.New(r, srv.Publication)}).Connect(ctx)
}

func (s *scan) Only(keys []snapshot.Key) (snapshot.Scan, error) {
	columns := "(" + s.keyList(func(k keyColumn) string { return k.cast }) + ") = "
	terms := make([]string, len(keys))
	for i, key := range keys {
		tuple, err := s.tuple(key)
		if err != nil {
			return nil, err
		}
		terms[i] = columns + tuple
	}
	only := *s
	only.selection.Condition = strings.Join(terms, " OR ")
	return &only, nil
}

func (s *scan) KeyRow(k snapshot.Key) ([]data.Value, error) {
	values := bytes.Split(k, []byte{0})
	if len(values) != len(s.keys)+1 {
		return nil, snapshot.ErrDamagedKey
	}
	cells := slices.Repeat([]pgoutput.Cell{{Kind: 'n'}}, len(s.table.Core.Columns))
	for n, i := range s.order.Columns {
		cells[i] = pgoutput.Cell{Kind: 't', Text: values[n]}
	}
	return s.table.KeyRow(cells)
}

// checkedTypes are the first words of the types that take any text, or whose conversion in KeyRow checks it.
var checkedTypes = []string{"smallint", "integer", "bigint", "numeric", "text", "character", "bpchar", "citext",
	"bytea", "date", "timestamp", "time"}

// booleans maps the texts that destinations have for a boolean to the server's.
var booleans = map[string]string{"t": "t", "true": "t", "1": "t", "f": "f", "false": "f", "0": "f"}

func (s *scan) KeyOf(values []string) (key snapshot.Key) {
	for i, value := range values {
		value, ok := s.keyText(i, value)
		if !ok {
			return nil
		}
		key = append(append(key, value...), 0)
	}
	return key
}

// keyText returns the server's form of a destination's text for the nth key column. It reports false if the server
// might reject the text.
func (s *scan) keyText(n int, text string) (string, bool) {
	typ, rest, _ := strings.Cut(strings.TrimPrefix(s.keys[n].suffix, "::"), " ")
	switch typ {
	case "uuid":
		id, err := uuid.Parse(text)
		return id.String(), err == nil
	case "boolean":
		return booleans[text], booleans[text] != ""
	case "inet":
		address, err := netip.ParseAddr(text)
		_, prefixErr := netip.ParsePrefix(text)
		return text, err == nil && address.Zone() == "" || prefixErr == nil
	case "timestamp":
		if _, err := time.Parse(time.DateTime, text); err == nil && rest == "with time zone" {
			text += "+00" // a destination without zones has UTC
		}
	}
	if schema := s.table.Core.Columns[s.order.Columns[n]].Schema; schema != nil {
		if labels, isEnum := schema.Param("allowed"); isEnum {
			return text, slices.Contains(strings.Split(labels, ","), text)
		}
	}
	return text, slices.Contains(checkedTypes, typ) && utf8.ValidString(text)
}
