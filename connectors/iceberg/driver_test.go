package iceberg_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/json"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/connectors/iceberg"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/testrig/icebergtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

const (
	table  = "db.t"
	tables = "iceberg.tables."
	upsert = tables + "upsert-mode-enabled=true"
	create = tables + "auto-create-props."
)

type (
	row     = icebergtest.Row
	offsets = map[connectors.TopicPartition]int64
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got the error %v, want %q", err, text)
	}
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); !done(); retry.Sleep(t.Context(), 5*time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("timed out waiting for " + what)
		}
	}
}

// with returns config with more settings, each as name=value.
func with(config map[string]string, settings ...string) map[string]string {
	config = maps.Clone(config)
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		config[name] = value
	}
	return config
}

// lake is a catalog and the topic "shop.t".
type lake struct {
	*icebergtest.Catalog
	t       *testing.T
	config  map[string]string
	topicID string
	log     map[int32][]data.Record
}

func newLake(t *testing.T, settings ...string) *lake {
	c := icebergtest.New(t)
	config := with(c.Settings(), "name=lake", "iceberg.tables="+table, tables+"auto-create-enabled=true",
		tables+"evolve-schema-enabled=true", "iceberg.control.commit.interval-ms=2000000000")
	return &lake{c, t, with(config, settings...), "first", map[int32][]data.Record{0: nil}}
}

// proofLake is newLake for a test outside of the gate.
func proofLake(t *testing.T, settings ...string) *lake {
	tier.Proof(t)
	return newLake(t, settings...)
}

func partition(n int32) connectors.TopicPartition {
	return connectors.TopicPartition{Topic: "shop.t", Partition: n}
}

func parse(t *testing.T, text string) (*data.Schema, data.Value) {
	if text == "" {
		return nil, data.Null
	}
	converter, err := json.New(map[string]string{json.ReplaceNullSetting: "false",
		json.SchemasEnableSetting: fmt.Sprint(strings.HasPrefix(text, `{"schema"`))}, false)
	must(t, err)
	s, v, err := converter.ToConnect("t", []byte(text))
	must(t, err)
	return s, v
}

// typed returns a value with a schema. Each field is a name, a type with ? if it is optional, and a logical name.
func typed(fields, payload string) string {
	var texts []string
	for f := range strings.SplitSeq(fields, ",") {
		words := append(strings.Fields(f), "plain")
		kind, optional := strings.CutSuffix(words[1], "?")
		texts = append(texts, fmt.Sprintf(`{"field":%q,"type":%q,"optional":%t,"name":%q}`,
			words[0], kind, optional, words[2]))
	}
	return `{"schema":{"type":"struct","fields":[` + strings.Join(texts, ",") + `]},"payload":` + payload + "}"
}

// produce appends a record in JSON. An empty string is null.
func (l *lake) produce(p int32, key, value string) {
	offset, topic := int64(len(l.log[p])), partition(p).Topic
	r := data.Record{Topic: topic, OriginalTopic: topic, Partition: p, OriginalPartition: p, Offset: offset,
		OriginalOffset: offset, Timestamp: 1000 * (offset + 1)}
	r.KeySchema, r.Key = parse(l.t, key)
	r.ValueSchema, r.Value = parse(l.t, value)
	l.log[p] = append(l.log[p], r)
}

// ids appends rows that have only an id.
func (l *lake) ids(p int32, ids ...int) {
	for _, id := range ids {
		l.produce(p, "", fmt.Sprintf(`{"id":%d}`, id))
	}
}

func (l *lake) wantIn(name string, want []row, options ...icebergtest.Option) {
	l.t.Helper()
	if diff := icebergtest.Diff(l.Rows(l.t, name, options...), want); diff != "" {
		l.t.Fatalf("%s: %s", name, diff)
	}
}

func (l *lake) want(rows ...row) {
	l.t.Helper()
	l.wantIn(table, rows)
}

func (l *lake) wantIDs(ids ...int) {
	l.t.Helper()
	var rows []row
	for _, id := range ids {
		rows = append(rows, row{"id": id})
	}
	l.wantIn(table, rows, icebergtest.JavaOnly)
}

func (l *lake) wantColumns(want string) {
	l.t.Helper()
	if got := l.Metadata(l.t, table).Columns; got != want {
		l.t.Fatalf("the columns are\n%s, want\n%s", got, want)
	}
}

// driver calls a task as the worker does. The task starts at offset 0, like one whose group has committed nothing.
type driver struct {
	contract.SinkTask
	contract.LogKeeper
	lake    *lake
	context *connectortest.Context
	task    connectors.SinkTask
	next    offsets
	closing bool
}

func (d *driver) Offset(to offsets)                      { maps.Copy(d.next, to) }
func (d *driver) Closing(connectors.TopicPartition) bool { return d.closing }
func (d *driver) Replaying() bool                        { return d.context.Replay != "" }

func (l *lake) start(prepare ...func(*driver)) *driver {
	tc := connectortest.NewContext(l.t)
	tc.SpillPath = l.t.TempDir()
	tc.SetTopic(partition(0).Topic, l.topicID, int32(len(l.log)))
	d := &driver{SinkTask: tc.Sink().(contract.SinkTask), lake: l, context: tc,
		task: iceberg.Plugins()[0].NewSinkTask(), next: offsets{}, LogKeeper: (*finding.Recorder)(nil)}
	for p := range l.log {
		d.next[partition(p)] = 0
	}
	for _, f := range prepare {
		f(d)
	}
	must(l.t, d.task.Start(l.t.Context(), d, l.config))
	l.t.Cleanup(d.stop)
	return d
}

func reporting(d *driver) { d.context.Reporting = true }

func only(p int32) func(*driver) { return func(d *driver) { d.next = offsets{partition(p): 0} } }

// stop ends the task without a last commit.
func (d *driver) stop() {
	if d.task != nil {
		must(d.lake.t, d.task.Stop(context.Background()))
		d.task = nil
	}
}

// put delivers all new records.
func (d *driver) put() error {
	for tp := range d.next {
		log := d.lake.log[tp.Partition]
		if err := d.task.Put(d.lake.t.Context(), log[d.next[tp]:]); err != nil {
			return err
		}
		d.next[tp] = int64(len(log))
	}
	return nil
}

func (d *driver) safe() offsets {
	safe, err := d.task.(connectors.PreCommitter).PreCommit(d.lake.t.Context(), maps.Clone(d.next))
	if err != nil {
		d.lake.t.Error(err)
	}
	return safe
}

// await delivers records until all are committed, or the task fails.
func (d *driver) await() (err error) {
	ctx, cancel := context.WithTimeout(d.lake.t.Context(), 2*time.Minute)
	defer cancel()
	for retry.Sleep(ctx, 2*time.Millisecond) {
		if err = d.put(); err == nil && maps.Equal(d.safe(), d.next) || err != nil && !connectors.IsRetriable(err) {
			return err
		}
	}
	return fmt.Errorf("the records were not committed (%s): %w", d.context.Waits(), err)
}

// flush is await without waiting for the commit interval, and without compaction.
func (d *driver) flush() error {
	d.closing = true
	defer func() { d.closing = false }()
	return d.await()
}

// write appends values to partition 0, and commits all records.
func (d *driver) write(values ...string) *driver {
	d.lake.t.Helper()
	for _, v := range values {
		d.lake.produce(0, "", v)
	}
	must(d.lake.t, d.flush())
	return d
}

// during commits all records, and calls f while the proxy holds the first commit request.
func (d *driver) during(p *icebergtest.Proxy, f func()) {
	d.lake.t.Helper()
	held, done := p.Inject(icebergtest.Fault{Match: icebergtest.IsCommit, Hold: true, Times: 1}), make(chan error, 1)
	go func() { done <- d.flush() }()
	select {
	case <-held.Reached():
	case err := <-done:
		d.lake.t.Fatalf("there was no commit: %v", err)
	}
	defer func() {
		held.Release()
		must(d.lake.t, <-done)
	}()
	f()
}

func (l *lake) proxied() *icebergtest.Proxy {
	p := l.Proxy(l.t)
	l.config["iceberg.catalog.uri"] = p.URL
	return p
}

func (d *driver) wantFindings(codes ...string) {
	d.lake.t.Helper()
	var got []string
	all := append(d.context.Losses(), d.context.Risks()...)
	for _, f := range all {
		got = append(got, f.Code)
	}
	if slices.Sort(got); !slices.Equal(got, codes) {
		d.lake.t.Fatalf("the findings are %+v, want %v", all, codes)
	}
}

func (d *driver) wantBad(want ...int64) {
	d.lake.t.Helper()
	var got []int64
	for _, r := range d.context.Errant() {
		got = append(got, r.Offset)
	}
	if !slices.Equal(got, want) {
		d.lake.t.Fatalf("the bad records are %v, want %v", got, want)
	}
}
