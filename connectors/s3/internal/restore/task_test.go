package restore

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/testrig/s3test"
)

func TestResumesInsideEveryFormat(t *testing.T) {
	for _, s := range samples {
		t.Run(s.extension, func(t *testing.T) {
			r := newRig(t, s.encoding, batchKey, "2")
			r.put("t/partition=3/t+3+0000000000"+s.extension, s.file(t, 5))
			var got []string
			for len(got) < 5 {
				records, err := r.poll()
				if err != nil {
					t.Fatal(err)
				}
				if got = append(got, records...); len(records) > 0 {
					r.restart()
				}
			}
			if want := s.records("t-3 ", 5); !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
			r.expect()
		})
	}
}

func TestOrderKeysHeadersAndTombstones(t *testing.T) {
	r := newRig(t, jsonEncoding)
	const headers = `{"headers":[{"key":"h","value":"1"},{"key":"h","value":"2"}]}`
	for name, rows := range map[string][]string{
		"t/day=b/t+0+9":               {`"a"`, `"k"`},
		"t/day=a/t+0+100":             {"123456789012345678901234567890", `"m"`},
		"t/tombstone/t+0+10":          {"", `"k"`},
		"t/day=b/t+0+9.replay-00ff":   {`"again"`, `"r"`},
		"t/day=a/t+0+101 (a copy)":    {`"foreign"`, `"x"`},
		"t/values=in flight/t+0+1000": {"", `"x"`},
	} {
		if rows[0] != "" {
			r.put(name+".json", lines(rows[0]))
		}
		r.put(name+".keys.json", lines(rows[1]))
		r.put(name+".headers.json", lines(headers))
	}
	r.expect("t-0 k=a h:1 h:2", "t-0 r=again h:1 h:2", "t-0 k=null h:1 h:2",
		"t-0 m=123456789012345678901234567890 h:1 h:2")
	if got := fmt.Sprint(r.tc.Risks()); !strings.Contains(got, "a copy") {
		t.Errorf("got the risks %+v", got)
	}
	r.put("t/tombstone/t+0+200.keys.json", lines(`"m"`))
	r.put("t/tombstone/t+0+200.headers.json", lines(headers))
	r.expect("t-0 m=null h:1 h:2")
	if n := r.tc.Logged("kind=risk code=" + finding.TombstoneOrder); n != 1 {
		t.Errorf("%d warnings about the order of tombstones, want 1", n)
	}
}

func TestObjectsThatAppearLater(t *testing.T) {
	r := newRig(t, jsonEncoding, batchKey, "1")
	r.expect()
	if reason := r.tc.Waits(); !strings.Contains(reason, "has no object") {
		t.Errorf("with an empty bucket the task waits for %q", reason)
	}
	r.put("t/k=b/t+0+5.json", lines("5", "6"))
	for records := []string(nil); len(records) == 0; {
		records, _ = r.poll()
	}
	r.put("t/k=a/t+0+3.json", lines("3"))
	r.restart()
	r.expect("t-0 6", "t-0 3")
	r.put("t/k=c/t+0+4.json", lines("4"))
	r.put("u/k=c/u+1+0.json", lines("0"))
	r.expect("u-1 0", "t-0 4")
	r.restart()
	r.expect()
	if r.tc.Waits() != "" {
		t.Errorf("the task waits for %q", r.tc.Waits())
	}
}

func TestWaitsForKeysInFlight(t *testing.T) {
	r := newRig(t, jsonEncoding)
	r.put("t/d/t+0+0.keys.json", lines(`"a"`))
	r.put("t/d/t+0+0.json", lines("0"))
	r.put("t/d/t+0+1.json", lines("1"))
	var got []string
	for range 10 {
		records, _ := r.poll()
		got = append(got, records...)
	}
	if !slices.Equal(got, []string{"t-0 a=0"}) {
		t.Errorf("got %q", got)
	}
	r.put("t/d/t+0+1.keys.json", lines(`"b"`))
	r.expect("t-0 b=1")
}

func TestTasksSharePartitions(t *testing.T) {
	r := newRig(t, jsonEncoding)
	for partition := range 6 {
		r.put(fmt.Sprintf("t/d/t+%d+0.json", partition), lines("0"))
	}
	var all []string
	for i := range 3 {
		r.config[shareKey], r.tc = fmt.Sprintf(shareFormat, i, 3), connectortest.NewContext(t)
		r.restart()
		got, err := r.drain()
		if all = append(all, got...); err != nil || len(got) != 2 {
			t.Errorf("task %d restored %q, %v", i, got, err)
		}
	}
	if slices.Sort(all); len(slices.Compact(all)) != 6 {
		t.Errorf("the tasks restored %q", all)
	}
}

func TestDamagedObjects(t *testing.T) {
	type damage struct {
		sample
		body, keys []byte
	}
	cases := map[string]damage{
		"a line is not JSON":   {samples[0], lines(`{"id":0}`, `{"id":1} x`), nil},
		"fewer keys":           {samples[0], samples[0].file(t, 3), lines("0")},
		"separator in a value": {samples[2], lines("one", "value", "next"), lines("0", "1")},
	}
	for _, s := range samples {
		file := s.file(t, 3)
		cases["truncated "+s.extension] = damage{s, file[:len(file)-3], nil}
		cases["empty "+s.extension] = damage{s, nil, nil}
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, c.encoding)
			r.put("t/d/t+0+0"+c.extension, c.body)
			r.put("t/d/t+1+7"+c.extension, c.file(t, 1))
			if c.keys != nil {
				r.put("t/d/t+0+0.keys.json", c.keys)
			}
			got, err := r.drain()
			if connectors.ClassOf(err) != connectors.Poison || !strings.Contains(err.Error(), "t+0+0"+c.extension) {
				t.Fatalf("got %q, %v", got, err)
			}
			for i, record := range got {
				if !strings.HasSuffix(record, fmt.Sprintf(c.record, i)) {
					t.Errorf("record %d is %q", i, record)
				}
			}
			r.config[onErrorKey] = "log"
			r.restart()
			r.expect(c.records("t-1 ", 1)...)
			if got := r.tc.Losses(); r.tc.Logged("Skipping ") != 1 || len(got) != 1 ||
				!strings.HasSuffix(got[0].Subject, "t+0+0"+c.extension) {
				t.Errorf("the log has %q", r.tc.LogText())
			}
			r.config[onErrorKey] = "fail"
			r.restart()
			r.expect()
		})
	}
}

func TestBadLineCostsOnlyItself(t *testing.T) {
	r := newRig(t, jsonEncoding, onErrorKey, "ignore")
	r.put("t/d/t+0+0.json", lines("0", "{", "", "3"))
	r.put("t/d/t+0+0.keys.json", lines("0", "1", "2", "3"))
	r.expect("t-0 0=0", "t-0 3=3")
}

func TestSeparators(t *testing.T) {
	long := strings.Repeat("x", readBytes-1) // the separator spans two reads
	for separator, want := range map[string][]string{"\r\n": {long, "", "a\nb"}, "": {"a\nb"}} {
		r := newRig(t, bytesEncoding, separatorKey, separator, extensionKey, ".log")
		r.put("t/d/t+0+0.log", []byte(strings.Join(want, separator)+separator))
		for i := range want {
			want[i] = "t-0 " + want[i]
		}
		r.expect(want...)
	}
}

// waitingContext calls a function when the task reports a wait.
type waitingContext struct {
	connectors.SourceTaskContext
	waits func(reason string)
}

func (c waitingContext) Waiting(reason string) { c.waits(reason) }

// Even a tolerant task must not take an outage for a damaged object.
func TestOutagesWait(t *testing.T) {
	for _, s := range samples {
		for _, op := range []s3test.Op{s3test.ListObjects, s3test.GetObject} {
			r := newRig(t, s.encoding, onErrorKey, "log")
			r.put("t/d/t+0+0"+s.extension, s.file(t, 2))
			r.Inject(s3test.Fault{Ops: []s3test.Op{op}, Status: http.StatusServiceUnavailable})
			var reasons []string
			r.task.bucket.tc = waitingContext{r.tc, func(reason string) {
				reasons = append(reasons, reason)
				r.Clear()
			}}
			r.expect(s.records("t-0 ", 2)...)
			if len(reasons) != 2 || !strings.Contains(reasons[0], bucketName) || reasons[1] != "" {
				t.Errorf("%s of %s: the task waited for %q", op, s.extension, reasons)
			}
		}
	}
}

func TestCancelledPollSkipsNothing(t *testing.T) {
	for _, s := range samples {
		r := newRig(t, s.encoding, onErrorKey, "log")
		r.put("t/d/t+0+0"+s.extension, s.file(t, 2))
		_, _ = r.poll() // the listing
		hold := r.Inject(s3test.Fault{Ops: []s3test.Op{s3test.GetObject}, Hold: true, Times: 1})
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			<-hold.Reached()
			cancel()
		}()
		if batch, err := r.task.Poll(ctx); len(batch) > 0 || err != nil {
			t.Fatalf("%s: got %d entries, %v", s.extension, len(batch), err)
		}
		r.expect(s.records("t-0 ", 2)...)
	}
}

func TestMissingPermissionFails(t *testing.T) {
	r := newRig(t, avroEncoding, onErrorKey, "ignore")
	r.put("t/d/t+0+0.avro", samples[4].file(t, 1))
	r.Inject(s3test.Fault{Ops: []s3test.Op{s3test.GetObject}, Status: http.StatusForbidden})
	if _, err := r.drain(); connectors.ClassOf(err) != connectors.Configuration {
		t.Errorf("got %v", err)
	}
}

// cuttingWriter drops the connection after a part of the body.
type cuttingWriter struct{ http.ResponseWriter }

func (w cuttingWriter) Write(p []byte) (int, error) {
	const most = 30_000
	if len(p) <= most {
		return w.ResponseWriter.Write(p)
	}
	_, _ = w.ResponseWriter.Write(p[:most])
	_ = http.NewResponseController(w.ResponseWriter).Flush()
	panic(http.ErrAbortHandler)
}

func TestLostConnectionContinuesAtItsByte(t *testing.T) {
	const records = 10_000
	r := newRig(t, jsonEncoding)
	r.put("t/d/t+0+0.json", samples[0].file(t, records))
	var ranges atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Header.Get("Range") != "" {
			ranges.Add(1)
		}
		r.ServeHTTP(cuttingWriter{w}, req)
	}))
	defer server.Close()
	r.config["store.url"] = server.URL
	r.restart()
	r.expect(samples[0].records("t-0 ", records)...)
	if ranges.Load() != 4 {
		t.Errorf("%d requests", ranges.Load())
	}
}

func TestObjectChangesAfterTheListing(t *testing.T) {
	r := newRig(t, jsonEncoding)
	r.put("t/d/t+0+0.json", lines("0"))
	r.put("t/d/t+0+2.json", lines("2"))
	r.put("t/d/t+0+3.json", lines("3"))
	_, _ = r.poll()
	r.put("t/d/t+0+0.json", lines("0", "1"))
	for records := []string(nil); !slices.Equal(records, []string{"t-0 0", "t-0 1"}); {
		var err error
		if records, err = r.poll(); err != nil || len(records) == 1 {
			t.Fatalf("got %q, %v", records, err)
		}
	}
	r.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodDelete, "/archive/topics/t/d/t+0+2.json", nil))
	if got, err := r.drain(); err == nil || !strings.Contains(err.Error(), `t+0+2.json" was deleted`) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestOffsetOfAUser(t *testing.T) {
	r := newRig(t, jsonEncoding)
	for start := range 3 {
		r.put(fmt.Sprintf("t/d/t+0+%d0.json", start), lines(fmt.Sprintf("%d", 10*start), fmt.Sprintf("%d", 10*start+1)))
	}
	o := connectors.PartitionOffset{Partition: series{topic: "t"}.sourcePartition(), Offset: data.NewStringMap(
		"object", data.OfString("topics/t/d/t+0+10.json"), "startOffset", data.OfInt32(10), "records", data.OfInt32(1))}
	alter := func() error {
		_, err := (&connector{}).AlterOffsets(t.Context(), nil, []connectors.PartitionOffset{o})
		return err
	}
	if err := alter(); err != nil {
		t.Fatal(err)
	}
	r.tc.Store(o.Partition, o.Offset)
	r.expect("t-0 11", "t-0 20", "t-0 21")
	if o.Offset = data.NewStringMap("records", data.OfInt64(1)); alter() == nil {
		t.Error("an offset without an object is accepted")
	}
}

func TestSettingsThatNeedTheJar(t *testing.T) {
	for name, value := range map[string]string{modeKey: "GENERIC", formatKey: "com.example.Format"} {
		_, err := plugin.Def().Parse(config("http://127.0.0.1:1", jsonEncoding, name, value))
		if !configdef.IsNotBuilt(err) {
			t.Errorf("%s=%s: got %v", name, value, err)
		}
	}
}
