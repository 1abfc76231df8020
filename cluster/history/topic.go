package history

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cluster/store"
)

// Topic is the [Storage] of a cluster: a compacted topic with one record for each revision. The key is
// "<connector>/<revision>", and the value is a [record].
type Topic struct {
	Options     store.Options
	Topic       store.Topic
	ConfigTopic string // whose readers are the only ones that may read the history
}

type record struct {
	Format int `json:"format"`
	store.Revision
}

// openTimeout bounds the creation and the checks of the topic.
const openTimeout = 10 * time.Second

// Interval implements [Storage]. Each update reads the whole topic, so it collects a burst of changes.
func (*Topic) Interval() time.Duration { return 2 * time.Second }

// Update implements [Storage].
func (t *Topic) Update(ctx context.Context, names []string, change func(Revisions) Revisions) error {
	if err := t.checkReaders(ctx); err != nil {
		return err
	}
	options := t.Options
	options.StartTimeout = openTimeout
	logs := store.NewLogs(options)
	defer logs.Stop()
	read := newReader(names)
	tail := store.NewTail(logs, t.Topic, read.add)
	if err := logs.Start(ctx); err != nil {
		if missing := new(*store.TopicError); errors.As(err, missing) && (*missing).Missing {
			return fmt.Errorf("topic %s does not exist, and internal.topics.automatic.creation.enable is false; "+
				"troupe internal-topics create creates it", t.Topic.Name)
		}
		return fmt.Errorf("opening topic %s (config.history.topic): %w", t.Topic.Name, err)
	}
	stored, err := read.revisions()
	if err != nil {
		return fmt.Errorf("reading topic %s: %w", t.Topic.Name, err)
	}
	var records []*kgo.Record
	for name, list := range change(stored) {
		if records, err = appendChanges(records, name, stored[name], list); err != nil {
			return err
		}
	}
	if len(records) == 0 {
		return nil
	}
	return tail.Append(ctx, records...)
}

// appendChanges appends the records that turn a connector's stored revisions into the wanted ones.
func appendChanges(out []*kgo.Record, name string, stored, wanted []store.Revision) ([]*kgo.Record, error) {
	key := func(r store.Revision) []byte { return fmt.Appendf(nil, "%s/%d", name, r.Number) }
	has := func(list []store.Revision, r store.Revision) bool {
		return slices.ContainsFunc(list, func(other store.Revision) bool { return other.Number == r.Number })
	}
	for _, r := range wanted {
		if !has(stored, r) {
			value, err := json.Marshal(record{format, r})
			if err != nil {
				return nil, err
			}
			out = append(out, &kgo.Record{Key: key(r), Value: value})
		}
	}
	for _, r := range stored {
		if !has(wanted, r) {
			out = append(out, &kgo.Record{Key: key(r)})
		}
	}
	return out, nil
}

// reader collects the latest values of some connectors' keys.
type reader struct {
	mu     sync.Mutex
	values map[string]map[int][]byte // by connector and revision
}

func newReader(names []string) *reader {
	r := &reader{values: make(map[string]map[int][]byte, len(names))}
	for _, name := range names {
		r.values[name] = make(map[int][]byte)
	}
	return r
}

func (r *reader) add(records []*kgo.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rec := range records {
		key := string(rec.Key)
		slash := strings.LastIndexByte(key, '/')
		number, err := strconv.Atoi(key[slash+1:])
		values := r.values[key[:max(slash, 0)]]
		switch {
		case err != nil || values == nil:
		case rec.Value == nil:
			delete(values, number)
		default:
			values[number] = slices.Clone(rec.Value)
		}
	}
}

// revisions decodes the values. It skips a value that is not a revision, and fails for one of a newer format.
func (r *reader) revisions() (Revisions, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make(Revisions)
	for name, values := range r.values {
		for value := range maps.Values(values) {
			var rec record
			err := json.Unmarshal(value, &rec)
			if rec.Format > format {
				return nil, fmt.Errorf("the history of connector %s has the format %d, and this version reads only "+
					"format %d", name, rec.Format, format)
			}
			if err == nil && rec.Format == format {
				out[name] = append(out[name], rec.Revision)
			}
		}
		slices.SortFunc(out[name], func(a, b store.Revision) int { return cmp.Compare(a.Number, b.Number) })
	}
	return out, nil
}
