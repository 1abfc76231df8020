package main

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/internal/testrig/dbtest"
)

// capturedTable is the table whose changes a [capture] reads.
const capturedTable = "captured"

// capture is one connector on a worker of its own. Its table only grows, by the orders in the sequence of their
// ids, so record i of the topic must be order i+1.
type capture struct {
	env    *env
	kind   dbtest.Kind
	db     *database
	worker *worker
	config map[string]string
	name   string // of the connector
	topic  string
	orders string // the table from which rows are copied

	snapshotRows int
	rows         int // in the table
}

// open prepares a capture with an empty table. An empty plugin selects the native connector.
func (s *cdcServer) open(ctx context.Context, e *env, plugin string, schemas bool) (*capture, error) {
	d, err := e.database(ctx, s.dialect)
	if err != nil {
		return nil, err
	}
	if s.kind != dbtest.KindPostgreSQL {
		if err := d.do(ctx, "SET GLOBAL local_infile = 1"); err != nil {
			return nil, err
		}
	}
	c := &capture{env: e, kind: s.kind, db: d, name: e.name("connector")}
	if c.orders, err = d.source(ctx, 2*e.lines/rowsOfLines+int(steadyTime.Seconds())*steadyChanges); err != nil {
		return nil, err
	}
	if err := d.make(ctx, capturedTable, 0, 0); err != nil {
		return nil, err
	}
	c.config, c.topic = s.connector(d, e.name("topic"), e.addr)
	for _, converter := range []string{"key.converter", "value.converter"} {
		c.config[converter] = jsonConverter["value.converter"]
		c.config[converter+".schemas.enable"] = strconv.FormatBool(schemas)
	}
	appendTime := map[string]*string{"message.timestamp.type": kadm.StringPtr("LogAppendTime")}
	if _, err := e.admin.CreateTopic(ctx, 1, 1, appendTime, c.topic); err != nil {
		return nil, fmt.Errorf("creating topic %s: %w", c.topic, err)
	}
	if plugin == "" {
		c.worker, err = e.readyWorker(ctx, armTroupe)
	} else {
		c.worker, err = e.jarWorker(ctx, armTroupe, plugin)
	}
	return c, err
}

func (c *capture) close() {
	if c.kind == dbtest.KindPostgreSQL {
		c.db.endCapture(c.worker)
	} else {
		c.worker.close()
	}
	c.env.deleteTopic(c.topic)
}

// inserter adds the next n orders, and counts them in [capture.rows].
type inserter func(ctx context.Context, n int) error

// insert adds the next n orders to the table, in one transaction.
func (c *capture) insert(ctx context.Context, n int) error {
	c.rows += n
	return c.db.do(ctx, fmt.Sprintf("INSERT INTO %s SELECT * FROM %s WHERE id > %d AND id <= %d ORDER BY id",
		capturedTable, c.orders, c.rows-n, c.rows))
}

// await waits until the topic has a record for every row.
func (c *capture) await(ctx context.Context) error {
	check := func(ctx context.Context) error { return c.worker.check(ctx, c.name) }
	if err := c.env.waitTopic(ctx, c.topic, int64(c.rows), check); err != nil {
		return fmt.Errorf("waiting for the topic: %w; the end of the worker's log:\n%s", err, c.worker.proc.Tail(10))
	}
	return nil
}

// measure returns the worker's use of resources from the call of start until the topic is complete.
func (c *capture) measure(ctx context.Context, start func() error) (use, error) {
	pid := c.worker.proc.PID()
	cpu, begin := treeSeconds(pid), time.Now()
	if err := start(); err != nil {
		return use{}, err
	}
	if err := c.await(ctx); err != nil {
		return use{}, err
	}
	return use{time.Since(begin).Seconds(), treeSeconds(pid) - cpu, treeMB(pid, peakMB)}, nil
}

// snapshot creates the connector on a table of n rows.
func (c *capture) snapshot(ctx context.Context, n int) (use, error) {
	if err := c.insert(ctx, n); err != nil {
		return use{}, err
	}
	if c.kind == dbtest.KindPostgreSQL { // the jar reads in the order of the file, where short rows fill earlier pages
		if err := c.db.do(ctx, "CLUSTER "+capturedTable+" USING "+capturedTable+"_pkey"); err != nil {
			return use{}, err
		}
	}
	c.snapshotRows = n
	return c.measure(ctx, func() error { return c.worker.create(ctx, c.name, c.config) })
}

// steady inserts rows at an even rate. It returns when each row was written, by id, without those of the warm-up.
func (c *capture) steady(ctx context.Context, insert inserter) (map[int64]time.Time, error) {
	const eachTick = steadyChanges / int(time.Second/steadyEvery)
	written := map[int64]time.Time{}
	tick := time.NewTicker(steadyEvery)
	defer tick.Stop()
	for i := range int(steadyTime / steadyEvery) {
		<-tick.C
		begin := time.Now()
		if err := insert(ctx, eachTick); err != nil {
			return nil, err
		}
		if i == 0 { // the stream may start some time after the snapshot's last record
			if err := c.await(ctx); err != nil {
				return nil, err
			}
		}
		if i >= int(steadyWarm/steadyEvery) {
			for id := c.rows - eachTick + 1; id <= c.rows; id++ {
				written[int64(id)] = begin
			}
		}
	}
	return written, c.await(ctx)
}

// pileUp stops the connector and inserts n rows.
func (c *capture) pileUp(ctx context.Context, n int, insert inserter) error {
	if err := c.worker.request(ctx, c.name, "stop"); err != nil {
		return err
	}
	if err := pause(ctx, 3*time.Second); err != nil { // the task stores its offset and stops
		return err
	}
	for range n / backlogTransaction {
		if err := insert(ctx, backlogTransaction); err != nil {
			return err
		}
	}
	return nil
}

// catchUp resumes the connector.
func (c *capture) catchUp(ctx context.Context) (use, error) {
	return c.measure(ctx, func() error { return c.worker.request(ctx, c.name, "resume") })
}

// recvlogical returns how long pg_recvlogical takes to read and discard the changes that write makes.
func (c *capture) recvlogical(ctx context.Context, write func() error) (time.Duration, error) {
	if err := c.db.do(ctx, "SELECT pg_create_logical_replication_slot('peer', 'pgoutput')"); err != nil {
		return 0, err
	}
	if err := write(); err != nil {
		return 0, err
	}
	var end string
	if err := c.db.ask(ctx, "SELECT pg_current_wal_lsn()", func(lsn []byte) { end = string(lsn) }); err != nil {
		return 0, fmt.Errorf("reading the end of the WAL: %w", err)
	}
	cmd := exec.CommandContext(ctx, "pg_recvlogical", "--dbname", c.db.dsn(c.db.server), "--slot", "peer", "--start",
		"--endpos", end, "--no-loop", "--fsync-interval", "0", "--file", "-",
		"--option", "proto_version=1", "--option", "publication_names=dbz_publication")
	begin := time.Now()
	if err := cmd.Run(); err != nil {
		return 0, fmt.Errorf("running pg_recvlogical: %w", err)
	}
	return time.Since(begin), nil
}

// check compares the topic with the table. It returns the median and the 99th percentile of the milliseconds that the
// rows in written took to reach the topic.
func (c *capture) check(ctx context.Context, written map[int64]time.Time) (p50, p99 float64, err error) {
	var took []float64
	err = eachCaptured(ctx, c.env.addr, c.topic, c.rows, func(i int, r *kgo.Record, change *captureOf) error {
		if at, ok := written[change.After.ID]; ok {
			took = append(took, float64(r.Timestamp.UnixMilli()-at.UnixMilli()))
		}
		if i < c.snapshotRows {
			return change.expect("r", i+1)
		}
		return change.expect("c", i+1)
	})
	if err != nil || len(took) == 0 {
		return nan, nan, err
	}
	p50, p99 = percentiles(took)
	return p50, p99, nil
}
