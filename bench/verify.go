package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"time"
)

const verifyNote = "`troupe verify` compares the result of `troupe copy`. It rests for half of its time, so half the " +
	"snapshot's rate before resting is four times the snapshot's time. Memory and transactions are sampled every " +
	"50 ms, and the memory is compared with the worker's at the end of the snapshot."

func verifyRow() row {
	return row{key: "copy-verify", title: "verifying ten million rows, Avro", note: verifyNote, ours: true, once: true,
		metrics: []metric{{"verify", "until the command exits", "s", false, nil},
			{"verifyratio", "to the snapshot's time", "×", false, []target{{atMost, 4}}},
			{"growth", "additional memory", "MB", false, []target{{atMost, 64}}},
			{"resident", "the worker's memory in all", "MB", false, nil},
			{"transaction", "longest transaction on the source", "ms", false, []target{{atMost, 1000}}}},
		run: withCopy(true, (*copyRun).verify), timeout: 30 * time.Minute}
}

func (c *copyRun) verify(ctx context.Context) (metrics, error) {
	if err := errors.Join(c.fill(ctx, copyName, c.env.lines*10/3), c.source.do(ctx, "VACUUM ANALYZE")); err != nil {
		return nil, err
	}
	begin := time.Now()
	if err := c.start(ctx); err != nil {
		return nil, err
	}
	snapshot, m, sampled := time.Since(begin), metrics{}, make(chan error)
	running, stop := context.WithCancel(ctx)
	go func() { sampled <- c.sampleVerify(ctx, running, m) }()
	out, err := exec.CommandContext(ctx, c.env.troupe, "verify", c.name+"-sink", "--to", c.worker.url).CombinedOutput()
	took := time.Since(begin) - snapshot
	stop()
	if err = errors.Join(err, <-sampled); err != nil {
		return nil, fmt.Errorf("troupe verify: %w: %s", err, out[max(0, len(out)-2000):])
	}
	m["verify"], m["verifyratio"] = took.Seconds(), took.Seconds()/snapshot.Seconds()
	return m, c.compare(ctx, copyName)
}

// sampleVerify records the worker's growth and the oldest transaction on the source until running is done.
func (c *copyRun) sampleVerify(ctx, running context.Context, m metrics) (err error) {
	const oldest = "SELECT coalesce(max(extract(epoch FROM clock_timestamp() - xact_start)), 0) * 1000 " +
		"FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()"
	for before := residentMB(c.worker.proc.PID()); err == nil && pause(running, 50*time.Millisecond) == nil; {
		m["resident"] = max(m["resident"], residentMB(c.worker.proc.PID()))
		m["growth"] = max(0, m["resident"]-before)
		err = c.source.ask(ctx, oldest, func(text []byte) {
			age, _ := strconv.ParseFloat(string(text), 64) // the query returns a number
			m["transaction"] = max(m["transaction"], age)
		})
	}
	return err
}
