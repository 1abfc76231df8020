package sink

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/search/internal/document"
	"github.com/troupeio/troupe/connectors/search/internal/server"
	"github.com/troupeio/troupe/connectors/search/internal/settings"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/httpclient"
	"github.com/troupeio/troupe/internal/rowcheck"
)

var _ contract.RowSink = (*Connector)(nil)

// checker implements [rowcheck.Checker]. It encodes records as the task does, and looks their documents up by id.
type checker struct {
	config  *settings.Config
	client  *server.Client
	encoder *document.Encoder
	targets map[string]*document.Target // by topic
	// uncompared has, for each index with documents, the reason why their sources are not compared, or "".
	uncompared map[string]string
}

// RowChecker implements [contract.RowSink].
func (c *Connector) RowChecker(config map[string]string) (rowcheck.Checker, error) {
	s, err := c.class.Parse(config)
	switch {
	case err != nil:
		return nil, err
	case s.Stream != nil:
		return nil, rowcheck.Refuse("the sink writes to data streams, which do not keep one document for each key")
	case s.GeneratedIDs && !s.Upsert:
		return nil, refuseIDs(c.class.GeneratedIDSettings()[0])
	case s.IgnoreKey.All && s.IgnoredKeyID != settings.KeyID:
		return nil, refuseIDs(settings.KeyIgnoreKey)
	}
	return newChecker(s)
}

// RowLocator implements [contract.RowSink].
func (c *Connector) RowLocator(config map[string]string) (rowcheck.Locator, error) {
	s, err := c.class.Parse(config)
	if err != nil {
		return nil, err
	}
	return newChecker(s)
}

func newChecker(s *settings.Config) (rowcheck.Checker, error) {
	client, err := server.New(s)
	if err != nil {
		return nil, err
	}
	s.VersionHeader = "" // versions are not compared
	return &checker{config: s, client: client, encoder: document.NewEncoder(s),
		targets: map[string]*document.Target{}, uncompared: map[string]string{}}, nil
}

func refuseIDs(setting string) error {
	return rowcheck.Refuse("the sink has %s, so the ids of its documents are not the rows' keys", setting)
}

func (k *checker) Close() { k.client.Close() }

func (k *checker) System() string { return "search" }

func (k *checker) TargetOf(_ context.Context, r data.Record) string { return k.TopicTarget(r.Topic) }

func (k *checker) TopicTarget(topic string) string {
	t, err := document.NewTarget(k.config, topic)
	if err != nil {
		return ""
	}
	return t.Name
}

func (k *checker) Storage(ctx context.Context, target string) ([]string, error) {
	return k.client.IndexIDs(ctx, target)
}

// expectation is a record as the task would send it. Its result is Equal for a write that is yet to be compared.
type expectation struct {
	rowcheck.Check
	address server.Address
	source  json.RawMessage
}

// expect encodes a record. Its error is a refusal.
func (k *checker) expect(r *data.Record) (e expectation, err error) {
	t := k.targets[r.Topic]
	if t == nil {
		switch t, err = document.NewTarget(k.config, r.Topic); {
		case k.config.IgnoreKey.Has(r.Topic) && k.config.IgnoredKeyID != settings.KeyID:
			return e, refuseIDs("topic." + settings.KeyIgnoreKey)
		case err != nil:
			return e, rowcheck.Refuse("the sink has no index for the topic of these records")
		}
		k.targets[strings.Clone(r.Topic)] = t
	}
	if e.Target = t.Name; r.Value.IsNull() {
		if e.Result = rowcheck.Removal; k.config.Tombstones != settings.Delete || t.Skips(r) {
			e.Result = rowcheck.Skipped
			return e, nil
		}
	}
	lines, written, unfit := k.encoder.Append(nil, t, r)
	_ = json.Unmarshal(written.ID, &e.ID) // without an id, it stays empty
	switch {
	case unfit == nil:
		var a action
		a, e.source = parseLines(lines)
		e.address = a.Address
	case e.Result != rowcheck.Removal || k.config.RoutingPointer != "":
		e.Result, e.Reason = rowcheck.Unfit, "the key is no valid id, or the value is no valid document"
	}
	if k.config.Upsert && e.Result == rowcheck.Equal {
		e.source = members(e.source)["doc"]
	}
	return e, nil
}

func (k *checker) Check(ctx context.Context, records []data.Record, ignore []string) ([]rowcheck.Check, error) {
	expected := make([]expectation, len(records))
	var addresses []server.Address
	for i := range records {
		var err error
		if expected[i], err = k.expect(&records[i]); err != nil {
			return nil, err
		}
		if a := expected[i].address; a.ID != "" {
			addresses = append(addresses, a)
		}
	}
	stored, err := k.client.Lookup(ctx, addresses, true)
	out := make([]rowcheck.Check, len(records))
	for i := 0; i < len(out) && err == nil; i++ {
		if e := &expected[i]; e.address.ID != "" {
			err, stored = k.compare(ctx, e, stored[0], ignore), stored[1:]
		}
		out[i] = expected[i].Check
	}
	return out, retriableOutage(err)
}

func retriableOutage(err error) error {
	if server.IsOutage(err) {
		return connectors.Retriable(err)
	}
	return err
}

func (k *checker) compare(ctx context.Context, e *expectation, stored server.Document, ignore []string) error {
	if e.Exists = *stored.Found; e.Result == rowcheck.Removal {
		return nil
	}
	if !e.Exists {
		e.Result = rowcheck.Missing
		return nil
	}
	if err := k.inspect(ctx, e.Target); err != nil || k.uncompared[e.Target] != "" {
		return err
	}
	if bytes.Equal(bytes.TrimSpace(e.source), stored.Source) {
		return nil
	}
	want, _ := decodeSource(e.source).(map[string]any)
	have, _ := decodeSource(stored.Source).(map[string]any)
	for _, name := range differingMembers(want, have, k.config.Upsert) {
		if !slices.Contains(ignore, name) {
			e.Result, e.Columns = rowcheck.Changed, append(e.Columns, name)
		}
	}
	return nil
}

// inspect finds out once whether an index returns its documents as they were sent.
func (k *checker) inspect(ctx context.Context, index string) error {
	if _, known := k.uncompared[index]; known {
		return nil
	}
	switch keeps, err := k.client.KeepsSources(ctx, index); {
	case httpclient.Status(err) == http.StatusForbidden:
		k.uncompared[index] = "the sink's user may not read the settings of the index"
	case err != nil:
		return err
	case keeps:
		k.uncompared[index] = ""
	default:
		k.uncompared[index] = "the index has an ingest pipeline, or does not store _source as it was sent"
	}
	return nil
}

// differingMembers returns sorted names. An absent member equals null. If merged is set, have may have more members.
func differingMembers(want, have map[string]any, merged bool) []string {
	names := slices.Collect(maps.Keys(want))
	if !merged {
		names = slices.AppendSeq(names, maps.Keys(have))
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		return sameValue(want[name], have[name], merged)
	})
}

func sameValue(want, have any, merged bool) bool {
	switch w := want.(type) {
	case map[string]any:
		h, ok := have.(map[string]any)
		return ok && len(differingMembers(w, h, merged)) == 0
	case []any:
		h, ok := have.([]any)
		return ok && slices.EqualFunc(w, h, func(a, b any) bool { return sameValue(a, b, false) })
	case json.Number:
		// An update parses a fraction as a double, and prints it again.
		if h, ok := have.(json.Number); ok && w != h && strings.ContainsAny(string(w+h), ".eE") {
			a, errA := w.Float64()
			b, errB := h.Float64()
			return errA == nil && errB == nil && a == b
		}
	}
	return want == have
}

func members(object []byte) (m map[string]json.RawMessage) {
	_ = json.Unmarshal(object, &m) // the encoder has written it
	return m
}

func (k *checker) Shape(_ context.Context, record data.Record) (rowcheck.Shape, error) {
	e, err := k.expect(&record)
	if err != nil || e.Result != rowcheck.Equal {
		return rowcheck.Shape{}, err
	}
	shape := rowcheck.Shape{Target: e.Target, Key: e.address.ID + "\x00" + e.address.Routing,
		Columns: map[string]data.Value{}}
	for name, value := range members(e.source) {
		shape.Columns[name] = data.OfText(value)
	}
	return shape, nil
}

func (k *checker) Target(name string) rowcheck.Target {
	return rowcheck.Target{KeyColumns: []string{"_id"}, ExistenceOnly: k.uncompared[name]}
}

// Rows confirms each id with a lookup, because a scroll sees deleted documents until a refresh.
func (k *checker) Rows(ctx context.Context, target string, each func(rowcheck.RowID) error) error {
	return retriableOutage(k.client.Scroll(ctx, target, func(addresses []server.Address) error {
		stored, err := k.client.Lookup(ctx, addresses, false)
		for i := 0; i < len(stored) && err == nil; i++ {
			if *stored[i].Found {
				err = each(rowcheck.RowID(addresses[i].ID))
			}
		}
		return err
	}))
}

func (k *checker) Values(_ string, id rowcheck.RowID) []string { return []string{string(id)} }
