package sink

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"strconv"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

// kept is what a task knows of the partitions whose offsets it keeps in the database.
//
// The transaction of a Put begins with the new offsets, under the condition that the
// partitions are still the task's. So it holds the locks of their rows until it ends, and
// whoever has these locks knows that nothing of another transaction is still to come. That
// settles a COMMIT whose answer was lost, too.
type kept struct {
	table *offsetTable
	owner string
	parts map[connectors.TopicPartition]*keptPartition
}

type keptPartition struct {
	key   offsetRow
	row   string // the condition that finds it
	next  int64  // the offset of the next record to write; none before the first
	first int64  // that was ever put here, while the table had none
	sure  bool   // next is what the table has
}

const none = -1

// intact is the condition that finds the row unless the database has lost what it had committed.
// Behind a connection pooler another database can take over without any error.
func (p *keptPartition) intact() string {
	if p.next <= p.first {
		return p.row
	}
	return p.row + " AND next_offset >= " + strconv.FormatInt(p.next, 10)
}

func newKept(c *Config, s session) (*kept, error) {
	table, err := newOffsetTable(c, s)
	if err != nil {
		return nil, err
	}
	return &kept{table: table, owner: rand.Text(), parts: make(map[connectors.TopicPartition]*keptPartition)}, nil
}

// KeepsOffsets implements [connectors.OffsetKeeper].
func (t *Task) KeepsOffsets() bool { return t != nil && t.kept != nil }

// TakeOffsets implements [connectors.OffsetKeeper].
func (t *Task) TakeOffsets(ctx context.Context, parts []connectors.OpenPartition) (map[connectors.TopicPartition]int64, error) {
	rows := make([]offsetRow, len(parts))
	for i, p := range parts {
		rows[i] = offsetRow{p.Topic, p.TopicID, p.Partition}
	}
	next, err := t.kept.table.take(ctx, rows, t.kept.owner)
	if err != nil {
		return nil, t.waitFor(err)
	}
	out := make(map[connectors.TopicPartition]int64)
	for i, p := range parts {
		r := rows[i]
		t.kept.parts[p.TopicPartition] = &keptPartition{key: r, row: t.kept.table.where(r),
			next: next[r], first: none, sure: true}
		if next[r] != none {
			out[p.TopicPartition] = next[r]
		}
	}
	return out, nil
}

// KeepOffsets implements [connectors.OffsetKeeper].
func (t *Task) KeepOffsets(ctx context.Context, offsets map[connectors.TopicPartition]int64) error {
	if err := t.settle(ctx, offsets); err != nil {
		return t.waitFor(err)
	}
	ahead := make(map[connectors.TopicPartition]int64)
	for tp, off := range offsets {
		if off > t.kept.parts[tp].next {
			ahead[tp] = off
		}
	}
	if len(ahead) == 0 {
		return nil
	}
	if err := connectors.AwaitLosses(ctx, t.tc); err != nil {
		return err
	}
	err := t.advance(ctx, ahead)
	if err == nil {
		err = t.session.commit(ctx)
	}
	if err != nil {
		t.undo(ctx, err)
		return t.waitFor(err)
	}
	t.kept.reached(ahead)
	return nil
}

// waitFor marks an error that goes away by itself.
func (t *Task) waitFor(err error) error {
	if transient(err) || outdated(err) {
		return connectors.Retriable(err)
	}
	return err
}

// settle finds out what the database has of partitions after an error: whether the last
// transaction was committed, and whether they are still the task's.
func (t *Task) settle(ctx context.Context, of map[connectors.TopicPartition]int64) error {
	k := t.kept
	if err := t.session.connect(ctx); err != nil {
		return err
	}
	var unsure []offsetRow
	for tp := range of {
		switch p := k.parts[tp]; {
		case p == nil:
			return connectors.Errorf("%s was not opened", tp)
		case !p.sure:
			unsure = append(unsure, p.key)
		}
	}
	if len(unsure) == 0 {
		return nil
	}
	found, err := k.table.look(ctx, unsure, k.owner)
	if err != nil {
		return err
	}
	lost := make(map[connectors.TopicPartition]int64)
	for _, row := range unsure {
		tp := connectors.TopicPartition{Topic: row.topic, Partition: row.partition}
		p, next := k.parts[tp], found[row]
		if next == none {
			next = p.first
		}
		if next < p.next {
			lost[tp] = next
		}
		p.next, p.sure = next, true
	}
	if len(lost) > 0 {
		t.tc.Offset(lost)
		t.log.Warn("the database has lost what it had committed; it is written again", "from", lost)
		return connectors.Retriable(errors.New("the database has lost records, which are read again"))
	}
	return nil
}

// skipWritten leaves out of the present Put what the database has; done says that it is all.
func (t *Task) skipWritten(ctx context.Context) (done bool, err error) {
	if t.kept == nil {
		return false, nil
	}
	if err := t.settle(ctx, ends(t.records)); err != nil {
		return false, err
	}
	t.records = t.kept.fresh(t.records)
	return len(t.records) == 0, nil
}

// hold begins the transaction of a Put with its offsets, where they are kept.
func (t *Task) hold(ctx context.Context, now bool) error {
	if t.kept == nil || !now {
		return nil
	}
	return t.advance(ctx, ends(t.records))
}

// advance moves offsets, in a transaction that it opens unless one is open.
func (t *Task) advance(ctx context.Context, to map[connectors.TopicPartition]int64) error {
	k := t.kept
	var updates []string
	for _, tp := range inOrder(to) {
		updates = append(updates, k.table.advance(k.parts[tp].intact(), k.owner, to[tp]))
	}
	found, err := t.beginWith(ctx, updates)
	switch {
	case err != nil:
		return k.table.failed(err)
	case found != int64(len(updates)):
		err = k.table.takenOver()
		t.undo(ctx, err)
		return cmp.Or(t.settle(ctx, to), err)
	}
	return nil
}

// beginWith opens a transaction with statements, and returns how many rows they have found.
func (t *Task) beginWith(ctx context.Context, statements []string) (found int64, err error) {
	if p, ok := t.session.(*postgres); ok {
		return p.beginWith(ctx, statements)
	}
	if err := t.session.begin(ctx); err != nil {
		return 0, err
	}
	for _, s := range statements {
		n, err := t.session.change(ctx, s)
		if err != nil {
			return 0, err
		}
		found += n
	}
	return found, nil
}

// unsure forgets what the database was known to have.
func (k *kept) unsure() {
	for _, p := range k.parts {
		p.sure = false
	}
}

func (k *kept) reached(to map[connectors.TopicPartition]int64) {
	for tp, off := range to {
		p := k.parts[tp]
		if p.next == none && p.first == none {
			p.first = off
		}
		p.next = off
	}
}

// ends returns behind which offsets records lead.
func ends(records []data.Record) map[connectors.TopicPartition]int64 {
	out := make(map[connectors.TopicPartition]int64)
	for i := range records {
		r := &records[i]
		if last := i == len(records)-1; last || r.OriginalPartition != records[i+1].OriginalPartition || r.OriginalTopic != records[i+1].OriginalTopic {
			out[connectors.TopicPartition{Topic: r.OriginalTopic, Partition: r.OriginalPartition}] = r.OriginalOffset + 1
		}
	}
	return out
}

// fresh returns the records that the database does not have yet.
func (k *kept) fresh(records []data.Record) []data.Record {
	var out []data.Record // nil while it is all of them
	var p *keptPartition
	for i := range records {
		r := &records[i]
		if i == 0 || r.OriginalPartition != records[i-1].OriginalPartition || r.OriginalTopic != records[i-1].OriginalTopic {
			p = k.parts[connectors.TopicPartition{Topic: r.OriginalTopic, Partition: r.OriginalPartition}]
		}
		switch has := r.OriginalOffset < p.next; {
		case has && out == nil:
			out = append(make([]data.Record, 0, len(records)), records[:i]...)
		case !has && out != nil:
			out = append(out, *r)
		}
		if p.next == none && p.first == none {
			p.first = r.OriginalOffset
		}
	}
	if out == nil {
		return records
	}
	return out
}
