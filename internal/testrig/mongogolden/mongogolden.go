// Package mongogolden reads the recordings of the Java connectors for MongoDB. It is apart from package golden,
// which the tests of package codec import.
package mongogolden

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/testrig/golden"
)

// Read returns the JSON values of a file in testdata/golden-mongodb.
func Read[T any](t testing.TB, file string) (rows []T) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(golden.ModuleRoot(), "testdata", "golden-mongodb", file))
	for d := json.NewDecoder(bytes.NewReader(text)); err == nil && d.More(); {
		var row T
		err = d.Decode(&row)
		rows = append(rows, row)
	}
	if err != nil || len(rows) == 0 {
		t.Fatalf("reading %s: %d rows, %v", file, len(rows), err)
	}
	return rows
}

// Record is a record of those files. Its key and value are JsonConverter's, with their schemas.
type Record struct {
	Topic             string
	Key, Value        json.RawMessage
	Headers           map[string]string
	Partition, Offset map[string]any
	Error             bool
}

// Run is a configuration with its records. A record is nil if a transform has dropped it.
type Run struct {
	Config  map[string]string
	Records []*Record
}

// Text returns the record without its offset, in a form that can be compared.
func (r *Record) Text() string {
	if r == nil {
		return "dropped"
	}
	var key, value any
	_, _ = json.Unmarshal(r.Key, &key), json.Unmarshal(r.Value, &value) // a missing part stays nil
	return golden.Compact([]any{r.Error, r.Topic, key, value, r.Headers})
}

// RecordOf converts a record with a JsonConverter.
func RecordOf(t testing.TB, c codec.Converter, r *data.Record) *Record {
	t.Helper()
	key, keyErr := c.FromConnect("", r.KeySchema, r.Key, nil)
	value, err := c.FromConnect("", r.ValueSchema, r.Value, nil)
	if err := errors.Join(keyErr, err); err != nil {
		t.Fatal(err)
	}
	out := &Record{Topic: r.Topic, Key: key, Value: value, Headers: map[string]string{}}
	for h := range r.Headers.All() {
		out.Headers[h.Key] = h.Value.String()
	}
	return out
}
