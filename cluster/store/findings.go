package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/internal/atomicfile"
	"github.com/troupeio/troupe/internal/finding"
)

// findingPrefix begins the key of a finding's record. Kafka Connect and earlier releases log such a key in the status
// topic as unknown, and ignore the record.
const findingPrefix = "troupe-finding-"

func findingKey(r finding.Record) string {
	return findingPrefix + r.Name + topicConnectorInfix + r.Connector
}

// findingSink passes stored records to a keeper, and their effects to the events.
type findingSink struct {
	keeper *finding.Keeper
	events *Events
}

// apply takes in a record, and reports whether it belongs to a finding.
func (s findingSink) apply(key string, value []byte, at time.Time, cause Cause) bool {
	rest, ok := strings.CutPrefix(key, findingPrefix)
	if !ok || s.keeper == nil {
		return false
	}
	name, connector, _ := strings.Cut(rest, topicConnectorInfix)
	if change := s.keeper.Apply(finding.Record{Connector: connector, Name: name, Value: value}); change.What != "" {
		s.events.Add(connector, Event{At: at, Task: -1, What: change.What, Text: change.Text, Cause: cause})
	}
	return true
}

// TopicFindings is the [finding.Storage] of a distributed worker: the status topic.
type TopicFindings struct{ Statuses *StatusStore }

// Open has the stored records passed to a keeper. Call it before the logs start.
func (t TopicFindings) Open(keeper *finding.Keeper, events *Events) error {
	t.Statuses.findings = findingSink{keeper, events}
	return nil
}

// Put implements [finding.Storage].
func (t TopicFindings) Put(ctx context.Context, records []finding.Record) error {
	out := make([]*kgo.Record, len(records))
	for i, r := range records {
		out[i] = &kgo.Record{Key: []byte(findingKey(r)), Value: r.Value, Headers: causeHeaders(ctx)}
	}
	ends, err := t.Statuses.log.append(ctx, out...)
	if err != nil {
		return err
	}
	return t.Statuses.log.waitFor(ctx, ends)
}

// Refresh implements [finding.Storage].
func (t TopicFindings) Refresh(ctx context.Context) error { return t.Statuses.Refresh(ctx) }

// FileFindings is the [finding.Storage] of a standalone worker: a JSON file with the keys and values that the status
// topic would have. The file is created with the first record.
type FileFindings struct {
	Path string

	mu      sync.Mutex // serializes the writes
	sink    findingSink
	records map[string]json.RawMessage
}

// findingsFormat is the version of the file.
const findingsFormat = 1

type findingsFile struct {
	Format  int                        `json:"format"`
	Records map[string]json.RawMessage `json:"records"`
}

// Open passes the stored records to a keeper. A damaged file is an error, because its losses would be forgotten.
func (f *FileFindings) Open(keeper *finding.Keeper, events *Events) error {
	f.sink, f.records = findingSink{keeper, events}, make(map[string]json.RawMessage)
	text, err := os.ReadFile(f.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var content findingsFile
	if err == nil {
		err = json.Unmarshal(text, &content)
	}
	if err == nil && content.Format != findingsFormat {
		err = fmt.Errorf("it has the format %d, and this version reads only format %d", content.Format, findingsFormat)
	}
	if err != nil {
		return fmt.Errorf("reading the findings in %s: %w. Restore the file, or remove it to dismiss all findings",
			f.Path, err)
	}
	for key, value := range content.Records {
		f.records[key] = value
		findingSink{keeper: keeper}.apply(key, value, time.Time{}, Cause{}) // the events of earlier runs are gone
	}
	return nil
}

// Put implements [finding.Storage].
func (f *FileFindings) Put(ctx context.Context, records []finding.Record) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := maps.Clone(f.records)
	for _, r := range records {
		if next[findingKey(r)] = r.Value; r.Value == nil {
			delete(next, findingKey(r))
		}
	}
	text, err := json.Marshal(findingsFile{findingsFormat, next})
	if err == nil {
		err = atomicfile.Update(f.Path, text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", f.Path, err)
	}
	f.records = next
	for _, r := range records {
		f.sink.apply(findingKey(r), r.Value, time.Now(), CauseOf(ctx))
	}
	return nil
}

// Refresh implements [finding.Storage]; there is nothing to read.
func (*FileFindings) Refresh(context.Context) error { return nil }
