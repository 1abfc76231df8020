package snapshot

import (
	"encoding/json"
	"errors"
	"slices"
	"strconv"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/roster"
	"github.com/troupeio/troupe/connectors/internal/cdc/signal"
)

const (
	collectionsKey = "incremental_snapshot_collections"
	correlationKey = "incremental_snapshot_correlation_id"
	totalRowsKey   = "incremental_snapshot_total_rows"
	queueKey       = "troupe_incremental"
	signalsKey     = "troupe_signals"

	// Debezium's list takes 200 bytes for each table. Further tables are kept in a denser form.
	maxListedJobs = 1000
	maxQueueBytes = 512 << 10
)

// state is this package's part of an offset. It is immutable once the emitter has it.
type state struct {
	first   *progress // of the first snapshot, or its residue; nil if there is neither
	cursor  cursor    // for rows of the first snapshot
	queue   queue
	signals receipts
	repairs cdc.Repairs
	roster  *roster.Version // nil until the tables have been surveyed
	tally   *roster.Tally

	rows       string // INCREMENTAL or BLOCKING on the rows of such a snapshot
	last       bool   // on the last row of a blocking snapshot
	completion bool   // the database's offsets have snapshot_completed
}

// rowState is the state after one row. Rows share the state and differ in the key, so that an offset costs no copy.
type rowState struct {
	state *state
	key   Key
}

func (r *rowState) PutOffset(b *data.MapBuilder) { r.state.put(b, r.key) }
func (s *state) PutOffset(b *data.MapBuilder)    { s.put(b, nil) }

func (s *state) put(b *data.MapBuilder, key Key) {
	q := s.queue
	if s.rows != "" {
		b.PutString("snapshot", data.OfString(s.rows))
		if s.completion {
			b.PutString("snapshot_completed", data.OfBool(s.last))
			b.PutString("last_snapshot_record", data.OfBool(s.last))
		}
		if key != nil {
			q.Table.After, key = key, nil
		}
	}
	if s.first != nil {
		b.PutString(progressKey, data.OfString(s.first.text(s.cursor, key)))
	}
	q.put(b)
	s.repairs.PutOffset(b)
	s.roster.PutOffset(b, s.tally)
	if len(s.signals.IDs) > 0 || s.signals.Kafka != nil || s.signals.Barriers > 0 {
		b.PutString(signalsKey, data.OfString(encode(s.signals)))
	}
}

// receipts records which signals from outside the stream have been applied.
type receipts struct {
	IDs   []string         `json:"ids,omitempty"` // of the latest REST signals
	Kafka *signal.Bookmark `json:"kafka,omitempty"`
	// Barriers counts the settle and resend signals.
	Barriers int64 `json:"barriers,omitempty"`
}

func readReceipts(offset *data.MapValue) receipts {
	var r receipts
	if json.Unmarshal([]byte(offsetText(offset, signalsKey)), &r) != nil {
		return receipts{}
	}
	return r
}

// job is a table that a signal asked for.
type job struct {
	Table, Filter, Surrogate, Signal string
}

// queue has the requested snapshots. Its slices are never changed in place.
type queue struct {
	Jobs     []job // incremental; the first one is being read
	Blocking []job
	Table    tableCursor // of Jobs[0]
	Paused   bool
}

// tableCursor is the progress of an incremental snapshot within a table.
type tableCursor struct {
	Name    string `json:"name,omitempty"` // "": the table has not been started
	Order   []byte `json:"order,omitempty"`
	After   Key    `json:"after,omitempty"`
	Through Key    `json:"through,omitempty"` // the highest key when the table was started
	Total   int64  `json:"total,omitempty"`
	Rows    int64  `json:"rows,omitempty"`
	Chunks  int64  `json:"chunks,omitempty"`
}

// listedJob is an element of Debezium's list.
type listedJob struct {
	Table     string  `json:"incremental_snapshot_collections_id"`
	Filter    *string `json:"incremental_snapshot_collections_additional_condition"`
	Surrogate *string `json:"incremental_snapshot_collections_surrogate_key"`
	Signal    *string `json:"incremental_snapshot_collections_correlation_id"`
}

// storedQueue is the value of troupe_incremental.
type storedQueue struct {
	Table    tableCursor `json:"table,omitzero"`
	Paused   bool        `json:"paused,omitempty"`
	More     []jobGroup  `json:"more,omitempty"` // the jobs after those in Debezium's list
	Blocking []jobGroup  `json:"blocking,omitempty"`
}

// jobGroup is consecutive jobs that differ only in their table.
type jobGroup struct {
	Signal    string   `json:"signal,omitempty"`
	Filter    string   `json:"filter,omitempty"`
	Surrogate string   `json:"surrogate,omitempty"`
	Tables    []string `json:"tables"`
}

func group(jobs []job) []jobGroup {
	var groups []jobGroup
	for i, j := range jobs {
		if i == 0 || j != (job{j.Table, jobs[i-1].Filter, jobs[i-1].Surrogate, jobs[i-1].Signal}) {
			groups = append(groups, jobGroup{Signal: j.Signal, Filter: j.Filter, Surrogate: j.Surrogate})
		}
		g := &groups[len(groups)-1]
		g.Tables = append(g.Tables, j.Table)
	}
	return groups
}

func ungroup(groups []jobGroup) []job {
	var jobs []job
	for _, g := range groups {
		for _, table := range g.Tables {
			jobs = append(jobs, job{table, g.Filter, g.Surrogate, g.Signal})
		}
	}
	return jobs
}

func nullable(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

func orEmpty(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}

func (q *queue) empty() bool { return len(q.Jobs) == 0 && len(q.Blocking) == 0 }

// texts returns the values of incremental_snapshot_collections and troupe_incremental.
func (q *queue) texts() (list, own string) {
	listed := make([]listedJob, min(len(q.Jobs), maxListedJobs))
	for i := range listed {
		j := q.Jobs[i]
		listed[i] = listedJob{j.Table, nullable(j.Filter), nullable(j.Surrogate), nullable(j.Signal)}
	}
	return encode(listed), encode(storedQueue{q.Table, q.Paused, group(q.Jobs[len(listed):]), group(q.Blocking)})
}

// fits reports whether the queue is small enough for an offset.
func (q *queue) fits() bool {
	list, own := q.texts()
	return len(list)+len(own) <= maxQueueBytes
}

func (q *queue) put(b *data.MapBuilder) {
	if q.empty() {
		return
	}
	list, own := q.texts()
	b.PutString(queueKey, data.OfString(own))
	if len(q.Jobs) == 0 {
		return
	}
	b.PutString(collectionsKey, data.OfString(list))
	if id := q.Jobs[0].Signal; id != "" {
		b.PutString(correlationKey, data.OfString(id))
	}
	if q.Table.Name != "" {
		b.PutString(totalRowsKey, data.OfString(strconv.FormatInt(q.Table.Total, 10)))
	}
}

// readQueue returns what it could read, together with any error. Without a cursor the first table starts over.
func readQueue(offset *data.MapValue) (queue, error) {
	var (
		q        queue
		listed   []listedJob
		own      storedQueue
		problems []error
	)
	if text := offsetText(offset, collectionsKey); text != "" {
		problems = append(problems, json.Unmarshal([]byte(text), &listed))
	}
	if text := offsetText(offset, queueKey); text != "" {
		if err := json.Unmarshal([]byte(text), &own); err != nil {
			problems, own = append(problems, err), storedQueue{}
		}
	}
	for _, j := range listed {
		id := orEmpty(j.Signal)
		if id == "" {
			id = offsetText(offset, correlationKey)
		}
		q.Jobs = append(q.Jobs, job{j.Table, orEmpty(j.Filter), orEmpty(j.Surrogate), id})
	}
	q.Jobs = slices.Concat(q.Jobs, ungroup(own.More))
	q.Blocking = ungroup(own.Blocking)
	if len(q.Jobs) > 0 {
		q.Paused = own.Paused
		if own.Table.Name == q.Jobs[0].Table {
			q.Table = own.Table
		}
	}
	return q, errors.Join(problems...)
}
