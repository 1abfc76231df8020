package store

import (
	"bytes"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// history makes records as several writers leave them: tombstones, epochs that come
// late, values that cannot be read, and keys written in two ways.
func history(r *rand.Rand, n int) []*kgo.Record {
	keys := []string{`["a",{"file":"x"}]`, `["a",{"file":"y"}]`, `["b",{"p":1,"q":2}]`, `["b", {"p":1,"q":2}]`, `not a key`, `["c",null]`}
	values := []string{`{"position":%d}`, `{"position":%d}`, `{"position":%d}`, `{"position":%d,"name":"f%[1]d"}`, `{"position":0%d}`, `{"position":`, `null`, `[%d]`, ``}
	out := make([]*kgo.Record, n)
	for i := range out {
		out[i] = &kgo.Record{Key: []byte(keys[r.IntN(len(keys))]), Offset: int64(i)}
		if v := values[r.IntN(len(values))]; v != "" {
			out[i].Value = []byte(fmt.Sprintf(v, r.IntN(2000)))
			if last := v[len(v)-1]; last != '}' && last != ']' {
				out[i].Value = []byte(v)
			}
		}
		if e := r.IntN(12); e > 0 {
			out[i].Headers = []kgo.RecordHeader{{Key: "other", Value: []byte("1")}, EpochHeader(int64(i/20 + e))}
		}
		if r.IntN(3) > 0 && out[i].Value != nil {
			out[i].Headers = append(out[i].Headers, WithAccounts(func(int) []byte { return fmt.Appendf(nil, `{"in":%d}`, i) })(i))
		}
	}
	return out
}

// guard is what the cluster needs of offsets that it observes: by key the last one, with its epoch.
type guard map[string]string

func (g guard) observe(r *kgo.Record) {
	epoch, ok := EpochOf(r)
	g[string(r.Key)] = fmt.Sprintf("%d %t %s %t", epoch, ok, r.Value, r.Value == nil)
}

// TestBacklog: what is read at the start as a backlog gives the same offsets, and the same
// to observe, as record after record.
func TestBacklog(t *testing.T) {
	readable := func(value []byte) bool {
		_, err := parseOffset(value)
		return err == nil
	}
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		recs := history(r, 1+r.IntN(120))
		one, all := newOffsetTable(slog.New(slog.DiscardHandler)), newOffsetTable(slog.New(slog.DiscardHandler))
		seen, kept := guard{}, guard{}
		for _, rec := range recs {
			if rec.Value == nil || readable(rec.Value) { // what cannot be read is not in force
				one.apply(rec)
				seen.observe(rec)
			}
		}
		b := newBacklog(readable)
		for i := 0; i < len(recs); {
			n := min(len(recs), i+1+r.IntN(30))
			if !b.take(recs[i:n]) {
				t.Fatal("the backlog is over")
			}
			i = n
		}
		b.release(func(rec *kgo.Record) {
			all.apply(rec)
			kept.observe(rec)
		})
		if !reflect.DeepEqual(one.connectors, all.connectors) || !maps.Equal(one.byMap, all.byMap) {
			t.Fatalf("seed %d: one by one %q, together %q", seed, one.connectors, all.connectors)
		}
		if !maps.Equal(seen, kept) {
			t.Fatalf("seed %d: observed %v, together %v", seed, seen, kept)
		}
		if b.take(recs) {
			t.Fatal("a released backlog takes records")
		}
	}
}

func TestLongHistoryIsTold(t *testing.T) {
	var out bytes.Buffer
	l := &topicLog{logs: NewLogs(Options{Log: slog.New(slog.NewTextHandler(&out, nil))}), topic: Topic{Name: "o"}}
	l.begin([]int64{0}, []int64{muchHistory})
	l.advance(map[int32]int64{0: 5}, 5)
	l.tellOfHistory()
	if out.Len() > 0 {
		t.Errorf("a short one: %s", &out)
	}
	l.advance(map[int32]int64{0: muchHistory}, muchHistory-5)
	l.advance(map[int32]int64{0: muchHistory + 9}, 9)
	l.tellOfHistory()
	if !strings.Contains(out.String(), "records=1000000") || !strings.Contains(out.String(), "--entity-name o --add-config segment.ms=3600000") {
		t.Errorf("a long one: %s", &out)
	}
}

func TestAlike(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{`{"position":5}`, `{"position":1234}`, true},
		{`{"position":5}`, `{"position":0}`, true},
		{`{"position":5}`, `{"position":05}`, false},
		{`{"position":5}`, `{"position":-5}`, false},
		{`{"position":5}`, `{"position":5`, false},
		{`{"position":5}`, `{"position":}`, false},
		{`{"position":}`, `{"position":5}`, false},
		{``, `1`, false},
		{`{"f":"a1"}`, `{"f":"a22"}`, true},
	} {
		if got := alike([]byte(c.a), []byte(c.b)); got != c.want {
			t.Errorf("%s and %s: %t", c.a, c.b, got)
		}
	}
}

func BenchmarkBacklog(b *testing.B) {
	recs := make([]*kgo.Record, 1000)
	for i := range recs {
		recs[i] = &kgo.Record{Key: fmt.Appendf(nil, `["orders-%d",{"filename":"/var/log/app/orders.log"}]`, i%20), Value: fmt.Appendf(nil, `{"position":%d}`, i*1000), Headers: []kgo.RecordHeader{EpochHeader(7)}}
	}
	l := newBacklog(func([]byte) bool { return true })
	for b.Loop() {
		l.take(recs)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(recs)), "ns/record")
}
