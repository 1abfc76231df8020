package golden

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/codec/data"
)

// MongoDB returns the JSON values of a file in testdata/golden-mongodb.
func MongoDB[T any](t testing.TB, file string) (rows []T) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(ModuleRoot(), "testdata", "golden-mongodb", file))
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

// MongoRecord is a record of those files. Its key and value are JsonConverter's, with their schemas.
type MongoRecord struct {
	Topic             string
	Key, Value        json.RawMessage
	Headers           map[string]string
	Partition, Offset map[string]any
	Error             bool
}

// MongoRun is a configuration with its records. A record is nil if a transform has dropped it.
type MongoRun struct {
	Config  map[string]string
	Records []*MongoRecord
}

// Text returns the record without its offset, in a form that can be compared.
func (r *MongoRecord) Text() string {
	if r == nil {
		return "dropped"
	}
	var key, value any
	_, _ = json.Unmarshal(r.Key, &key), json.Unmarshal(r.Value, &value) // a missing part stays nil
	return Compact([]any{r.Error, r.Topic, key, value, r.Headers})
}

// MongoRecordOf converts a record with a JsonConverter.
func MongoRecordOf(t testing.TB, c codec.Converter, r *data.Record) *MongoRecord {
	t.Helper()
	key, keyErr := c.FromConnect("", r.KeySchema, r.Key, nil)
	value, err := c.FromConnect("", r.ValueSchema, r.Value, nil)
	if err := errors.Join(keyErr, err); err != nil {
		t.Fatal(err)
	}
	out := &MongoRecord{Topic: r.Topic, Key: key, Value: value, Headers: map[string]string{}}
	for h := range r.Headers.All() {
		out.Headers[h.Key] = h.Value.String()
	}
	return out
}
