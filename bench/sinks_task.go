package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/httpsink"
	"github.com/troupeio/troupe/connectors/s3"
	"github.com/troupeio/troupe/connectors/search"
)

const (
	// aloneCommand makes this program run one sink task, or the bare writer, and print its CPU seconds.
	aloneCommand = "sink-alone"
	// aloneProfiles names a folder that receives the CPU profiles of those runs.
	aloneProfiles = "TROUPE_BENCH_PROFILES"

	taskNote = "The sink task runs without a worker, in a process of its own: from records in memory to a responder in " +
		"another process. The bare writer is written for this one record type, and uploads with the same libraries. " +
		"CPU includes encoding, compression, signing, the socket writes and the garbage collector. In a profile of the Avro " +
		"task, encoding values by their schema takes 37 %, routing and buffering rows 24 %, and signing 18 %. Parquet " +
		"rows take the same path, and are then split into columns, which takes as long again."
)

// taskRow compares the CPU of sink tasks with the CPU of their bare writers.
func taskRow(key, title string, jobs []*sinkJob, mostTimes float64) row {
	r := row{key: key, title: title + ", the task alone", ours: true, brokerless: true, note: taskNote}
	for _, j := range jobs {
		r.metrics = append(r.metrics, metric{j.key + "-bare", j.title + ": the bare writer's CPU per million", "s", false, nil},
			metric{j.key, "the task's", "s", false, nil},
			metric{j.key + "-ratio", "the task's CPU to the bare writer's", "×", false, []target{{atMost, mostTimes}}})
	}
	r.run = func(ctx context.Context, e *env, _ string) (metrics, error) {
		m := metrics{}
		for _, j := range jobs {
			bare, bareErr := j.alone(ctx, armBare, j.records(e))
			task, err := j.alone(ctx, armTroupe, j.records(e))
			if err = errors.Join(bareErr, err); err != nil {
				return nil, fmt.Errorf("%s: %w", j.title, err)
			}
			m[j.key+"-bare"], m[j.key], m[j.key+"-ratio"] = bare, task, task/bare
		}
		return m, nil
	}
	return r
}

// alone returns the CPU seconds for a million records.
func (j *sinkJob) alone(ctx context.Context, arm string, n int) (float64, error) {
	self, err := os.Executable()
	if err != nil {
		return 0, fmt.Errorf("finding this program: %w", err)
	}
	d := j.serve()
	defer d.close()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, self, aloneCommand, j.key, arm, d.url(), strconv.Itoa(n))
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return 0, fmt.Errorf("%s: %w: %s", arm, err, &stderr)
	}
	seconds, err := strconv.ParseFloat(strings.TrimSpace(string(out)), 64)
	return seconds / float64(n) * 1e6, errors.Join(err, checkDestination(d, n))
}

// aloneMain is `bench sink-alone job arm url count`.
func aloneMain(args []string) error {
	if len(args) != 4 {
		return errors.New("want job arm url count")
	}
	at := slices.IndexFunc(sinkJobs, func(j *sinkJob) bool { return j.key == args[0] })
	n, err := strconv.Atoi(args[3])
	if at < 0 || err != nil {
		return fmt.Errorf("no job %s, or no count %s", args[0], args[3])
	}
	j, arm, url, ctx := sinkJobs[at], args[1], args[2], context.Background()
	var work func() error
	if arm == armBare {
		all := make([]order, n)
		for i := range all {
			all[i] = orderOf(int64(i+1), 0)
		}
		work = func() error { return j.bare(ctx, url, all) }
	} else {
		values := orderValues(min(n, distinctValues))
		work = func() error { return runTask(ctx, j.config(url, n), values, n) }
	}
	runtime.GC()
	if dir := os.Getenv(aloneProfiles); dir != "" {
		f, err := os.Create(dir + "/" + j.key + "-" + arm + ".pprof")
		if err == nil {
			err = pprof.StartCPUProfile(f)
		}
		if err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	before := usedSeconds(syscall.RUSAGE_SELF)
	err = work()
	fmt.Println(usedSeconds(syscall.RUSAGE_SELF) - before)
	return err
}

// distinctValues bounds the values that a task is given in turn. They exceed the window of any compressor, and are
// few enough that scanning them does not dominate the garbage collector's work.
const distinctValues = 20_000

func orderValues(n int) []data.Value {
	optional := func(t data.Type) *data.Schema { return data.PrimitiveSchema(t, true) }
	required := func(t data.Type) *data.Schema { return data.PrimitiveSchema(t, false) }
	schema := data.NewStructSchema().Name("orders")
	for i, s := range []*data.Schema{required(data.Int64), required(data.Int32), optional(data.Int16),
		data.NewDecimalSchema(2).MustBuild(), required(data.String), optional(data.String), data.TimestampSchema,
		required(data.Float64), required(data.Boolean), optional(data.Int32)} {
		schema.Field(orderColumns[i], s)
	}
	orNull := func(v data.Value, valid bool) data.Value {
		if valid {
			return v
		}
		return data.Null
	}
	built, values := schema.MustBuild(), make([]data.Value, n)
	for i := range values {
		o := orderOf(int64(i+1), 0)
		values[i] = data.OfStruct(data.NewStruct(built, []data.Value{data.OfInt64(o.id), data.OfInt32(o.customer),
			orNull(data.OfInt16(o.quantity.Int16), o.quantity.Valid), data.OfDecimal(data.NewDecimal(o.price, 2)),
			data.OfString(o.name), orNull(data.OfString(o.note.String), o.note.Valid), data.OfDate(o.placed.UnixMilli()),
			data.OfFloat64(o.weight), data.OfBool(o.paid), orNull(data.OfInt32(o.discount.Int32), o.discount.Valid)}))
	}
	return values
}

var ordersPartition = connectors.TopicPartition{Topic: "orders"}

// runTask gives n records to a sink task as a worker does, until the task lets their offsets be committed.
func runTask(ctx context.Context, config map[string]string, values []data.Value, n int) (err error) {
	plugins := slices.Concat(s3.Plugins(), search.Plugins(), httpsink.Plugins())
	task := plugins[slices.IndexFunc(plugins,
		func(p connectors.Plugin) bool { return p.Class == config["connector.class"] })].NewSinkTask()
	ctx, cancel := context.WithCancel(ctx)
	tc := &aloneContext{ctx: ctx, woken: make(chan struct{}, 1)}
	defer func() {
		cancel()
		err = errors.Join(err, task.Stop(context.WithoutCancel(ctx)))
		tc.goroutines.Wait()
	}()
	if err := task.Start(ctx, tc, merge(config, map[string]string{"name": "orders", "topics": "orders"})); err != nil {
		return err
	}
	if opener, ok := task.(connectors.Opener); ok {
		if err := opener.Open(ctx, tc.Assignment()); err != nil {
			return err
		}
	}
	const pollRecords = 500
	batch := make([]data.Record, 0, pollRecords)
	for next := 0; ; {
		for offset := next; !tc.paused && len(batch) < pollRecords && offset < n; offset++ {
			v := values[offset%len(values)]
			batch = append(batch, data.Record{Sink: true, Topic: "orders", OriginalTopic: "orders", Offset: int64(offset),
				OriginalOffset: int64(offset), ValueSchema: v.Struct().Schema(), Value: v})
		}
		switch err := task.Put(ctx, batch); {
		case err == nil:
			next += len(batch)
		case !connectors.IsRetriable(err):
			return err
		default:
			tc.wait()
		}
		if batch = batch[:0]; next == n {
			done, err := task.(connectors.PreCommitter).PreCommit(ctx,
				map[connectors.TopicPartition]int64{ordersPartition: int64(n)})
			if err != nil || done[ordersPartition] == int64(n) {
				return err
			}
		}
		if tc.paused || next == n {
			tc.wait()
		}
	}
}

// aloneContext is the context of a task that has one partition and no worker.
type aloneContext struct {
	connectors.SinkTaskContext // nil: the tasks call only the methods below

	ctx        context.Context
	goroutines sync.WaitGroup
	woken      chan struct{}
	paused     bool
}

func (c *aloneContext) wait() {
	select {
	case <-c.woken:
	case <-time.After(50 * time.Millisecond):
	}
}

func (c *aloneContext) Wake() {
	select {
	case c.woken <- struct{}{}:
	default:
	}
}

func (c *aloneContext) Go(f func(context.Context) error) {
	c.goroutines.Go(func() {
		if err := f(c.ctx); err != nil && c.ctx.Err() == nil {
			slog.Error("a goroutine of the task failed", "err", err)
		}
	})
}

func (c *aloneContext) Pause(...connectors.TopicPartition) error  { c.paused = true; return nil }
func (c *aloneContext) Resume(...connectors.TopicPartition) error { c.paused = false; return nil }

func (*aloneContext) Log() *slog.Logger                              { return slog.Default() }
func (*aloneContext) Timeout(time.Duration)                          {}
func (*aloneContext) RequestCommit()                                 {}
func (*aloneContext) ErrantRecords() connectors.ErrantRecordReporter { return nil }

func (*aloneContext) Assignment() []connectors.TopicPartition {
	return []connectors.TopicPartition{ordersPartition}
}
