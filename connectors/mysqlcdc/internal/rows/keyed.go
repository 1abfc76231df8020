package rows

import (
	"context"
	"encoding/hex"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/snapshot"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/catalog"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/column"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/ddl"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/history"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/server"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/rowcheck"
)

var _ snapshot.KeyedScan = (*scan)(nil)

// ConnectDetached opens a connection whose views cannot be compared with a stream. kafka is the connection for a
// schema history that names no servers.
func ConnectDetached(ctx context.Context, r *cdc.Run, srv *server.Server, kafka map[string]string,
) (snapshot.Conn, error) {
	described, err := catalog.ReadServer(ctx, srv.DB())
	if err != nil {
		return nil, srv.Classify(err)
	}
	store, err := history.Open(r.Settings.Raw, historyContext{log: r.Log, kafka: kafka})
	if err != nil {
		return nil, err
	}
	defer func() { _ = store.Close() }() // it is only read
	c, err := catalog.New(catalog.Config{Settings: r.Settings, Log: r.Log, History: store}, described)
	if err != nil {
		return nil, err
	}
	// The history adds only declared types, such as BOOLEAN.
	found, err := c.Recover(ctx, func(map[string]any) bool { return true })
	if err != nil {
		return nil, err
	}
	if !found && history.UsesFile(r.Settings.Raw) &&
		!strings.EqualFold(strings.TrimSpace(r.Settings.Raw[column.TypesSetting]), "stored") {
		return nil, rowcheck.Refuse("its schema history file, which decides the types of fields, is missing on the " +
			"sink's node; wait until the source has started, or place both connectors on one node")
	}
	return (&database{run: r, server: srv, catalog: c}).Connect(ctx)
}

// historyContext has the parts of a task's context that a history uses.
type historyContext struct {
	connectors.Context
	log   *slog.Logger
	kafka map[string]string
}

var _ contract.Connected = historyContext{}

func (c historyContext) Log() *slog.Logger                  { return c.log }
func (c historyContext) KafkaConnection() map[string]string { return c.kafka }

func (s *scan) Only(keys []snapshot.Key) (snapshot.Scan, error) {
	terms := make([]string, len(keys))
	for i, key := range keys {
		values, err := literals(s.keys, key)
		if err != nil {
			return nil, err
		}
		for n := range values {
			values[n] = s.keys[n].operand() + " = " + values[n]
		}
		terms[i] = strings.Join(values, " AND ")
	}
	only := *s
	only.selection.Condition = strings.Join(terms, " OR ")
	return &only, nil
}

func (s *scan) KeyRow(k snapshot.Key) ([]data.Value, error) {
	if _, err := literals(s.keys, k); err != nil {
		return nil, err
	}
	cells := make([]column.Cell, len(s.table.Def.Columns))
	for n, value := range splitKey(k) {
		cell := column.Cell{Kind: column.Text, Bytes: value}
		switch s.keys[n].class() {
		case characters:
			cell.Kind = column.Bytes
		case number:
			if c := s.table.Def.Columns[s.order.Columns[n]]; printsRounded(c) {
				cell = column.Cell{Kind: column.Float, Float: storedDouble(value, s.keys[n].scale)}
			}
		case ordinal:
			bits, err := strconv.ParseUint(string(value), 10, 64)
			if err != nil {
				return nil, snapshot.ErrDamagedKey
			}
			cell = column.Cell{Kind: column.Int, Int: int64(bits)}
		}
		cells[s.order.Columns[n]] = cell
	}
	return s.table.Row(new(cdc.Arena), cells)
}

// storedDouble returns the value of a DOUBLE(M,D) that prints as text. The server rounds only the fraction.
func storedDouble(text []byte, scale int) float64 {
	f, _ := strconv.ParseFloat(string(text), 64) // literals has checked it
	whole, unit := math.Floor(f), math.Pow10(scale)
	return whole + math.RoundToEven((f-whole)*unit)/unit
}

func (s *scan) KeyOf(values []string) (key snapshot.Key) {
	for n, text := range values {
		value, ok := []byte(text), true
		switch k := &s.keys[n]; {
		case k.class() == characters:
			value, ok = encodeKey(text, k.charset)
		case k.class() == octets:
			decoded, err := hex.DecodeString(strings.TrimPrefix(text, `\x`))
			value, ok = decoded, err == nil
		case k.dataType == "timestamp":
			value = []byte(strings.TrimSuffix(text, "+00")) // PostgreSQL's form of UTC
		case k.dataType == "enum":
			i := slices.Index(s.table.Def.Columns[s.order.Columns[n]].Labels, text)
			value, ok = strconv.AppendInt(nil, int64(i+1), 10), i >= 0
		}
		if !ok {
			return nil
		}
		key = appendKey(key, value)
	}
	return key
}

// encodeKey returns text in a character set, if that needs no conversion table.
func encodeKey(text, charset string) (value []byte, ok bool) {
	if ddl.IsUTF8(charset) {
		wide := strings.ContainsFunc(text, func(r rune) bool { return r > 0xffff })
		return []byte(text), utf8.ValidString(text) && (!wide || charset == "utf8mb4")
	}
	for _, r := range text {
		if r >= utf8.RuneSelf && (charset != "latin1" || r < 0xa0 || r > 0xff) {
			return nil, false
		}
		value = append(value, byte(r))
	}
	return value, charset != "ucs2" && !strings.HasPrefix(charset, "utf")
}
