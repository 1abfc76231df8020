package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// steadyChanges are made in a second of the even stream, in a transaction each tick.
	steadyChanges = 1000
	steadyEvery   = 10 * time.Millisecond
	steadyTime    = 12 * time.Second
	steadyWarm    = 2 * time.Second // of it; not counted: the connector and the JIT come to be
	// burstOfLines divides the number of lines: 100,000 changes at once where others move
	// 3,000,000 lines.
	burstOfLines  = 30
	transactions  = 20
	changedBefore = 1_000_000 // ids of rows that the even stream inserts are above
	changedAtOnce = 2_000_000 // and those of the burst above this
)

// runCaptureChanges changes a table evenly, and then faster than any connector reads. Four of
// five changes are updates, the others inserts.
func runCaptureChanges(ctx context.Context, e *env, arm string) (metrics, error) {
	d, err := e.database(ctx, captured)
	if err != nil {
		return nil, err
	}
	const table = "changed"
	inserts := e.lines / burstOfLines / transactions / 5 // of one
	burst := transactions * 5 * inserts
	if err := d.make(ctx, table, transactions*4*inserts, 0); err != nil {
		return nil, err
	}
	prefix := e.name("topic")
	topic := prefix + ".public." + table
	// The broker's clock says when a record has come.
	if _, err := e.admin.CreateTopic(ctx, 1, 1, map[string]*string{"message.timestamp.type": kadm.StringPtr("LogAppendTime")}, topic); err != nil {
		return nil, fmt.Errorf("creating topic %s: %w", topic, err)
	}
	defer e.deleteTopic(topic)
	w, err := e.jarWorker(ctx, arm, debeziumPostgres)
	if err != nil {
		return nil, err
	}
	defer d.endCapture(w)
	name := e.name("connector")
	if err := w.create(ctx, name, d.capture(prefix, table, map[string]string{"snapshot.mode": "no_data"})); err != nil {
		return nil, err
	}
	check := func(ctx context.Context) error { return w.check(ctx, name) }
	if err := e.wait(ctx, 1, check, d.readers); err != nil {
		return nil, fmt.Errorf("waiting for the connector to read changes: %w", err)
	}

	const eachTick = steadyChanges / int(time.Second/steadyEvery)
	ticks, warm := int(steadyTime/steadyEvery), int(steadyWarm/steadyEvery)
	if e.quick {
		ticks = warm * 2
	}
	var from time.Time
	var cpu float64
	tick := time.NewTicker(steadyEvery)
	defer tick.Stop()
	for i := range ticks {
		if i == warm {
			from, cpu = time.Now(), treeSeconds(w.proc.PID())
		}
		if err := d.change(ctx, table, i*eachTick/5, eachTick/5, changedBefore); err != nil {
			return nil, err
		}
		<-tick.C
	}
	steady := (treeSeconds(w.proc.PID()) - cpu) / time.Since(from).Seconds() * 100
	n := ticks * eachTick
	if err := e.waitTopic(ctx, topic, int64(n), check); err != nil {
		return nil, fmt.Errorf("waiting for the even changes: %w", err)
	}

	cpu, from = treeSeconds(w.proc.PID()), time.Now()
	for i := range transactions {
		if err := d.change(ctx, table, i*4*inserts, inserts, changedAtOnce); err != nil {
			return nil, err
		}
	}
	if err := e.waitTopic(ctx, topic, int64(n+burst), check); err != nil {
		return nil, fmt.Errorf("waiting for the changes at once: %w", err)
	}
	u := use{time.Since(from).Seconds(), treeSeconds(w.proc.PID()) - cpu, treeMB(w.proc.PID(), peakMB)}
	m, err := u.settled(ctx, w, burst)
	if err != nil {
		return nil, err
	}
	m["steady"] = steady
	m["p50"], m["p99"], err = d.checkChanges(ctx, e.addr, topic, table, warm*eachTick, n, n+burst)
	return m, err
}

// readers is how many connectors read the changes.
func (d *database) readers(ctx context.Context) (n int64) {
	_ = d.ask(ctx, "SELECT 1 FROM pg_replication_slots WHERE active", func([]byte) { n++ }) // is asked again
	return n
}

// change updates four times as many rows, from one on, as it inserts, in one transaction.
func (d *database) change(ctx context.Context, table string, from, inserts, above int) error {
	columns := strings.Join(orderColumns[1:], ", ")
	return d.do(ctx, fmt.Sprintf(`UPDATE %[1]s SET customer = customer + 1, note = 'changed' WHERE id > %[2]d AND id <= %[3]d;
		INSERT INTO %[1]s (id, %[4]s) SELECT id + %[5]d, %[4]s FROM %[1]s WHERE id > %[2]d AND id <= %[6]d`,
		table, from, from+4*inserts, columns, above, from+inserts))
}

// captureOf is a record of Debezium's.
type captureOf struct {
	Op     string
	Source struct {
		Committed int64 `json:"ts_ms"`
	}
	After struct {
		ID       int64
		Customer int32
		Name     string
		Note     *string
	}
}

// eachCaptured reads the first n records of a topic.
func eachCaptured(ctx context.Context, addr, topic string, n int, do func(int, *kgo.Record, *captureOf) error) error {
	return checkRecords(ctx, addr, topic, n, func(i int, r *kgo.Record) error {
		var c captureOf
		payload := r.Value
		if _, rest, ok := bytes.Cut(r.Value, []byte(`},"payload":`)); ok { // JsonConverter with schemas
			payload = bytes.TrimSuffix(rest, []byte("}"))
		}
		err := json.Unmarshal(payload, &c)
		if err == nil {
			err = do(i, r, &c)
		}
		if err != nil {
			return fmt.Errorf("%w: %s", err, payload)
		}
		return nil
	})
}

// checkRecords calls do for each record of a topic that must have n.
func checkRecords(ctx context.Context, addr, topic string, n int, do func(int, *kgo.Record) error) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return fmt.Errorf("checking topic %s: %w", topic, err)
	}
	defer cl.Close()
	for i := 0; i < n; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("checking topic %s after %d records: %w", topic, i, err)
		}
		for r := range fetches.RecordsAll() {
			if i == n {
				return fmt.Errorf("checking topic %s: it has more than %d records", topic, n)
			}
			if err := do(i, r); err != nil {
				return fmt.Errorf("checking topic %s: record %d: %w", topic, i, err)
			}
			i++
		}
	}
	return nil
}

// checkSnapshot compares a topic with the n rows of the table.
func checkSnapshot(ctx context.Context, addr, topic string, n int) error {
	return eachCaptured(ctx, addr, topic, n, func(i int, _ *kgo.Record, c *captureOf) error {
		return c.expect("r", i+1)
	})
}

// expect returns an error unless the record is the given operation on the order with the given id.
func (c *captureOf) expect(op string, id int) error {
	o, row := orderOf(int64(id), 0), c.After
	sameNote := row.Note == nil && !o.note.Valid || row.Note != nil && o.note.Valid && *row.Note == o.note.String
	if c.Op != op || row.ID != o.id || row.Customer != o.customer || row.Name != o.name || !sameNote {
		return fmt.Errorf("it is not operation %s on row %d", op, id)
	}
	return nil
}

// checkChanges compares what n records say of a table with the table. It returns the median
// and the 99th percentile of the milliseconds between a commit and its records in the topic,
// for some of them.
func (d *database) checkChanges(ctx context.Context, addr, topic, table string, from, to, n int) (p50, p99 float64, err error) {
	last := map[int64]int64{} // customers
	var took []float64
	err = eachCaptured(ctx, addr, topic, n, func(i int, r *kgo.Record, c *captureOf) error {
		last[c.After.ID] = int64(c.After.Customer)
		if i >= from && i < to {
			took = append(took, float64(r.Timestamp.UnixMilli()-c.Source.Committed))
		}
		return nil
	})
	if err != nil {
		return nan, nan, err
	}
	sum := int64(0)
	for id, customer := range last {
		sum += id * customer
	}
	is := ""
	if err := d.ask(ctx, "SELECT count(*) || ' rows, sum ' || sum(id * customer) FROM "+table, func(b []byte) { is = string(b) }); err != nil {
		return nan, nan, err
	}
	if got := fmt.Sprintf("%d rows, sum %d", len(last), sum); got != is {
		return nan, nan, fmt.Errorf("the topic makes a table of %s; the table has %s", got, is)
	}
	if len(took) == 0 {
		return nan, nan, errors.New("no change was timed")
	}
	p50, p99 = percentiles(took)
	return p50, p99, nil
}

// percentiles sorts the values, and returns their median and their 99th percentile.
func percentiles(values []float64) (p50, p99 float64) {
	slices.Sort(values)
	return values[len(values)/2], values[len(values)*99/100]
}

// runDebeziumIdle measures a worker with one connector and with ten, which have nothing to do.
func runDebeziumIdle(ctx context.Context, e *env, arm string) (metrics, error) {
	d, err := e.database(ctx, captured)
	if err != nil {
		return nil, err
	}
	w, err := e.jarWorker(ctx, arm, debeziumPostgres)
	if err != nil {
		return nil, err
	}
	defer d.endCapture(w)
	m, pid := metrics{}, w.proc.PID()
	for i := range 10 {
		table, prefix := fmt.Sprintf("idle%d", i), e.name("topic")
		if err := d.make(ctx, table, 1, 0); err != nil {
			return nil, err
		}
		topic := prefix + ".public." + table
		defer e.deleteTopic(topic)
		if _, err := e.runOn(ctx, w, d.capture(prefix, table, nil), func(ctx context.Context, check func(context.Context) error) error {
			return e.waitTopic(ctx, topic, 1, check)
		}); err != nil {
			return nil, err
		}
		if i > 0 && i < 9 {
			continue
		}
		if err := pause(ctx, settleJVM); err != nil {
			return nil, err
		}
		if i == 0 {
			m["one"] = treeMB(pid, residentMB)
		}
	}
	m["ten"] = treeMB(pid, residentMB)
	cpu, from := treeSeconds(pid), time.Now()
	if err := pause(ctx, 10*time.Second); err != nil {
		return nil, err
	}
	m["idlecpu"] = (treeSeconds(pid) - cpu) / time.Since(from).Seconds() * 100
	return m, nil
}
