package batch

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
)

func partition(p int32) connectors.TopicPartition {
	return connectors.TopicPartition{Topic: "t", Partition: p}
}

func record(p int32, offset int64) data.Record {
	return data.Record{Topic: "renamed", OriginalTopic: "t", OriginalPartition: p, OriginalOffset: offset}
}

func metric(b *Buffer, name string) float64 {
	all := b.Metrics("")
	return all[slices.IndexFunc(all, func(m connectors.Metric) bool { return m.Name == name })].Value
}

var unreachable = Result{Outcome: Again, Err: errors.New("the server is unreachable")}

// rig is a buffer with a destination that logs its requests as "offsets at seconds".
type rig struct {
	*testing.T
	*Buffer
	tc      *connectortest.Context
	begun   time.Time
	next    int64
	padding int
	key     func(offset int64) (key uint64, versioned bool)
	respond func(n int, req *Request) Result // n counts the requests from 0

	mu  sync.Mutex
	log []string
}

func withRig(t *testing.T, o Options, f func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, tc: connectortest.NewContext(t), begun: time.Now()}
		r.Buffer = New(r.tc.Sink(), r, o)
		defer func() { _ = r.Stop(t.Context()) }()
		f(r)
	})
}

func (r *rig) Encode(_ context.Context, record *data.Record, item *Item) Result {
	item.Body = append(strconv.AppendInt(item.Body, record.OriginalOffset, 10), make([]byte, r.padding)...)
	if r.key != nil {
		item.Key, item.Versioned = r.key(record.OriginalOffset)
	}
	return Result{}
}

func (r *rig) Send(_ context.Context, req *Request) Result {
	r.mu.Lock()
	n, body := len(r.log), bytes.ReplaceAll(bytes.Join(req.Bodies(), nil), []byte{0}, nil)
	r.log = append(r.log, string(body)+"@"+strconv.Itoa(int(time.Since(r.begun).Round(time.Second).Seconds())))
	r.mu.Unlock()
	if r.respond == nil {
		return Result{}
	}
	return r.respond(n, req)
}

func (r *rig) put(n int) error {
	records := make([]data.Record, n)
	for i := range records {
		records[i] = record(0, r.next+int64(i))
	}
	err := r.Put(r.Context(), records)
	if err == nil {
		r.next += int64(n)
	}
	return err
}

func (r *rig) mustPut(n int) {
	r.Helper()
	if err := r.put(n); err != nil {
		r.Fatal(err)
	}
}

func (r *rig) wantCommit(want int64) {
	r.Helper()
	safe, err := r.PreCommit(r.Context(), map[connectors.TopicPartition]int64{partition(0): r.next})
	if err != nil || safe[partition(0)] != want {
		r.Errorf("PreCommit returns %v, %v; want %d", safe, err, want)
	}
}

func (r *rig) wantLog(want string) {
	r.Helper()
	time.Sleep(time.Hour)
	r.mu.Lock()
	defer r.mu.Unlock()
	if got := strings.Join(r.log, " "); got != want {
		r.Errorf("the requests are %s, want %s", got, want)
	}
}

func TestRequestsEndByCountBytesAndLinger(t *testing.T) {
	withRig(t, Options{MaxItems: 3, MaxBytes: 100, MaxBuffered: 100, Linger: 5 * time.Second}, func(r *rig) {
		r.mustPut(4)
		time.Sleep(2 * time.Second)
		r.mustPut(1)
		time.Sleep(8 * time.Second)
		r.padding = 60
		r.mustPut(2)
		time.Sleep(time.Second)
		r.wantCommit(6) // ends the linger, and does not wait
		r.wantLog("012@0 34@5 5@10 6@11")
	})
}

func TestLaterItemIsResentUnlessVersioned(t *testing.T) {
	for versioned, want := range map[bool]string{false: "0123@0 02@0", true: "0123@0 0@0"} {
		withRig(t, Options{MaxItems: 10}, func(r *rig) {
			r.key = func(offset int64) (uint64, bool) { return uint64(1 + offset%2), versioned }
			r.respond = func(n int, req *Request) Result {
				if n == 0 {
					req.Items[0].Result = unreachable
				}
				return Result{}
			}
			r.mustPut(4)
			r.wantLog(want)
		})
	}
}

func TestOutageSendsOneRequestAtATime(t *testing.T) {
	withRig(t, Options{MaxItems: 1, MaxInFlight: 3, MaxBuffered: 10}, func(r *rig) {
		var inFlight []float64
		r.respond = func(n int, _ *Request) Result {
			time.Sleep(500 * time.Millisecond)
			r.mu.Lock()
			inFlight = append(inFlight, metric(r.Buffer, "_requests_in_flight"))
			r.mu.Unlock()
			time.Sleep(500 * time.Millisecond)
			if n < 6 {
				return unreachable
			}
			return Result{}
		}
		r.mustPut(4)
		time.Sleep(time.Hour)
		r.wantCommit(4)
		if want := []float64{3, 3, 3, 1, 1, 1, 1, 3, 3, 3}; !slices.Equal(inFlight, want) {
			r.Errorf("requests in flight: %v, want %v", inFlight, want)
		}
	})
}

func TestRetryAfterPausesAllRequests(t *testing.T) {
	withRig(t, Options{MaxItems: 1, MaxInFlight: 2, MaxBuffered: 10, QuietRetries: 5}, func(r *rig) {
		r.respond = func(n int, _ *Request) Result {
			if n == 0 {
				return Result{Outcome: Again, Err: errors.New("429"), After: 2 * time.Minute}
			}
			return Result{}
		}
		r.mustPut(1)
		time.Sleep(time.Second)
		r.mustPut(1)
		time.Sleep(118 * time.Second)
		if n := metric(r.Buffer, "_requests_total"); n != 1 || !strings.Contains(r.tc.Waits(), "429") {
			r.Errorf("%v requests within Retry-After; the task waits for %q", n, r.tc.Waits())
		}
		time.Sleep(2 * time.Second)
		r.wantCommit(2)
	})
}

func TestMemoryIsBoundedThroughAnOutage(t *testing.T) {
	for name, limit := range map[string]int{"own limit": 0, "worker's limit": 1 << 20} {
		t.Run(name, func(t *testing.T) {
			o := Options{MaxItems: 4, MaxBytes: 1 << 20, MaxInFlight: 5, MaxBuffered: 1e6, QuietRetries: 2}
			withRig(t, o, func(r *rig) {
				r.tc.MemoryLimit, r.padding = int64(limit), 100<<10
				r.respond = func(int, *Request) Result {
					if time.Since(r.begun) < 2*time.Minute {
						return unreachable
					}
					return Result{}
				}
				for time.Since(r.begun) < time.Minute {
					err := r.put(2)
					if err != nil && (!connectors.IsRetriable(err) || !errors.Is(err, unreachable.Err)) {
						r.Fatal(err)
					}
				}
				if limit == 0 {
					limit = bufferBytes
				}
				if _, peak := r.tc.Reserved(); peak < int64(limit) || peak > int64(limit+256<<10) {
					r.Errorf("the buffer held %d bytes, want about %d", peak, limit)
				}
				if !strings.Contains(r.tc.Waits(), "unreachable") {
					r.Errorf("the task waits for %q", r.tc.Waits())
				}
				r.wantCommit(0)
				time.Sleep(time.Minute + maxBackoff + time.Second)
				r.wantCommit(r.next)
				if now, _ := r.tc.Reserved(); now != 0 || r.tc.Waits() != "" {
					r.Errorf("after the outage the task holds %d bytes and waits for %q", now, r.tc.Waits())
				}
			})
		})
	}
}

func TestFailureKeepsItsOffset(t *testing.T) {
	withRig(t, Options{MaxItems: 3, MaxBuffered: 10, FlushTimeout: time.Minute}, func(r *rig) {
		r.respond = func(_ int, req *Request) Result {
			req.Items[1].Result = Result{Outcome: Fail, Err: data.Errorf("malformed")}
			return Result{}
		}
		r.mustPut(6)
		r.wantCommit(1)
		err := r.put(0)
		if connectors.ClassOf(err) != connectors.Poison || !strings.Contains(err.Error(), "t-0@1: malformed") {
			r.Errorf("Put returns %v", err)
		}
		r.wantLog("012@0")
	})
}

// fakeWorker adds the methods of the worker's context.
type fakeWorker struct {
	connectors.SinkTaskContext
	ownedFrom time.Time
	closing   bool
	written   int // guarded by Buffer.mu
}

func (w *fakeWorker) MaySend(connectors.TopicPartition) (bool, error) {
	return !time.Now().Before(w.ownedFrom), nil
}
func (*fakeWorker) PutMustYield(waited time.Duration) bool   { return waited >= 3*time.Second }
func (w *fakeWorker) CountWritten() func(int)                { return func(n int) { w.written += n } }
func (*fakeWorker) Buffering(int64)                          {}
func (*fakeWorker) ClosingTime() time.Duration               { return 8 * time.Second }
func (w *fakeWorker) Closing(connectors.TopicPartition) bool { return w.closing }

func (r *rig) underWorker(w *fakeWorker) {
	w.SinkTaskContext = r.tc.Sink()
	r.Buffer = New(w, r, r.options)
}

func TestNothingIsSentWithoutOwnership(t *testing.T) {
	withRig(t, Options{MaxBuffered: 2, FlushTimeout: time.Minute}, func(r *rig) {
		r.underWorker(&fakeWorker{ownedFrom: r.begun.Add(20 * time.Second)})
		r.mustPut(2)
		if err := r.put(1); !connectors.IsRetriable(err) || time.Since(r.begun) != 3*time.Second {
			r.Errorf("after %s a full buffer returns %v", time.Since(r.begun), err)
		}
		r.wantLog("0@20 1@20")
	})
}

// TestClosingCommitIsExact: a slow server gets no record twice after an orderly revocation.
func TestClosingCommitIsExact(t *testing.T) {
	withRig(t, Options{MaxBuffered: 100, FlushTimeout: time.Minute}, func(r *rig) {
		w := &fakeWorker{}
		r.underWorker(w)
		r.respond = func(int, *Request) Result { time.Sleep(900 * time.Millisecond); return Result{} }
		r.mustPut(10)
		r.wantCommit(0)
		w.closing = true
		r.wantCommit(3)
		time.Sleep(time.Second) // the worker commits
		if err := r.Close(r.Context(), []connectors.TopicPartition{partition(0)}); err != nil {
			r.Fatal(err)
		}
		r.wantLog("0@0 1@1 2@2")
	})
}

func TestOnlyAcceptedRecordsAreWritten(t *testing.T) {
	withRig(t, Options{MaxItems: 4, MaxBuffered: 100}, func(r *rig) {
		w := &fakeWorker{}
		r.underWorker(w)
		r.respond = func(n int, req *Request) Result {
			if n == 0 {
				req.Items[0].Result = Result{Outcome: Report, Err: errors.New("malformed")}
				req.Items[1].Result = Result{Outcome: Skip}
				req.Items[2].Result = unreachable
			}
			return Result{}
		}
		r.mustPut(4)
		r.wantLog("0123@0 2@0")
		r.Buffer.mu.Lock()
		defer r.Buffer.mu.Unlock()
		if w.written != 2 {
			r.Errorf("%d records are written, want 2", w.written)
		}
	})
}

// TestLongRetriesAreReported: no setting lets a task that writes nothing stay quiet.
func TestLongRetriesAreReported(t *testing.T) {
	refused := Result{Outcome: Retry, Err: errors.New("500"), After: time.Second}
	for _, failure := range []Result{unreachable, refused} {
		withRig(t, Options{Backoff: time.Second, QuietRetries: 1000}, func(r *rig) {
			r.respond = func(int, *Request) Result {
				if time.Since(r.begun) < time.Minute {
					return failure
				}
				return Result{}
			}
			r.mustPut(1)
			for _, step := range []struct {
				at   time.Duration
				want string
			}{{10 * time.Second, ""}, {31 * time.Second, failure.Err.Error() + "; the request is retried"},
				{2 * time.Minute, ""}} {
				time.Sleep(time.Until(r.begun.Add(step.at)))
				if got := r.tc.Waits(); got != step.want {
					r.Errorf("after %s the task waits for %q, want %q", step.at, got, step.want)
				}
			}
		})
	}
}
