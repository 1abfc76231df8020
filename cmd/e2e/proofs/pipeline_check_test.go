//go:build linux

package proofs

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/s3test"
)

// items maps the ids of rows to their versions.
type items map[int64]int64

func (p *pipeline) table(db *sql.DB) items {
	rows, err := db.QueryContext(p.t.Context(), "SELECT id, version FROM items")
	kafkatest.Check(p.t, err)
	defer rows.Close()
	out := make(items)
	for rows.Next() {
		var id, version int64
		kafkatest.Check(p.t, rows.Scan(&id, &version))
		out[id] = version
	}
	kafkatest.Check(p.t, rows.Err())
	return out
}

func (p *pipeline) index() items {
	out := make(items)
	for id, document := range p.search.Documents(p.t, itemsTopic) {
		var row struct{ ID, Version int64 }
		kafkatest.Check(p.t, json.Unmarshal(document.Source, &row))
		if id != strconv.FormatInt(row.ID, 10) {
			p.t.Fatalf("the document %s has the row %d", id, row.ID)
		}
		out[row.ID] = row.Version
	}
	return out
}

// difference describes a row in which a copy differs from the source, or returns "".
func difference(name string, got, want items) string {
	for id, version := range want {
		if copied, ok := got[id]; !ok || copied != version {
			return fmt.Sprintf("%s has the version %d (present: %t) of row %d, want %d", name, copied, ok, id, version)
		}
	}
	for id := range got {
		if _, ok := want[id]; !ok {
			return fmt.Sprintf("%s has the deleted row %d", name, id)
		}
	}
	return ""
}

// awaitFlow waits until all tasks run, and a new row has reached the index and the table. No task may have failed.
func (p *pipeline) awaitFlow() {
	p.markers++
	_, err := p.from.ExecContext(p.t.Context(), "INSERT INTO items VALUES ($1, 1)", -p.markers)
	kafkatest.Check(p.t, err)
	p.cluster.WaitFormed()
	harness.Eventually(p.t, func() string {
		for name := range p.connectors() {
			_, status, _ := p.cluster.Nodes[0].Try("GET", harness.ConnectorPath(name)+"/status", nil)
			if strings.Contains(status, `"FAILED"`) {
				p.t.Fatalf("%s has failed: %s", name, status)
			}
		}
		if problem := p.cluster.Problem(pipelineTasks, false); problem != "" {
			return problem
		}
		if p.table(p.to)[-p.markers] == 0 {
			return "the table lacks a new row"
		}
		if p.index()[-p.markers] == 0 {
			return "the index lacks a new row"
		}
		return ""
	})
}

// check compares the destinations with the source, which no longer changes.
func (p *pipeline) check() {
	p.awaitFlow() // the topic has all changes before this row
	want := p.table(p.from)
	var all, values [itemsPartitions][]string
	var ends [itemsPartitions]int64
	records := harness.RecordsNow(p.t, p.cluster.Addr, itemsTopic, harness.CommittedOnly())
	for _, r := range records {
		offset := strconv.FormatInt(r.Offset, 10)
		all[r.Partition], ends[r.Partition] = append(all[r.Partition], offset), r.Offset+1
		if r.Value != nil {
			values[r.Partition] = append(values[r.Partition], offset)
		}
	}
	p.awaitCommits(ends)
	for name, got := range map[string]items{"table": p.table(p.to), "index": p.index()} {
		code := 0
		if text := difference("the "+name, got, want); text != "" {
			code = 2
			p.t.Error(text)
		}
		verify := harness.RunTroupe(p.t, []string{"TROUPE_URL=" + p.cluster.Nodes[0].URL}, "verify", name)
		if got := verify.WaitExit(chaosPatience); got != code {
			p.t.Errorf("troupe verify %s exits with %d, want %d", name, got, code)
		}
		p.t.Log(verify.Log())
	}
	p.t.Logf("the source has %d rows, and the topic %d records", len(want), len(records))
	p.checkArchive("by-clock", p.byClock, values) // it ignores tombstones
	p.checkArchive("by-commit", p.byCommit, all)
}

// awaitCommits waits until every sink has committed all records.
func (p *pipeline) awaitCommits(ends [itemsPartitions]int64) {
	admin := kadm.NewClient(harness.KafkaClient(p.t, p.cluster.Addr))
	harness.Eventually(p.t, func() string {
		for _, name := range []string{"index", "table", "by-clock", "by-commit"} {
			offsets, err := admin.FetchOffsets(p.t.Context(), "connect-"+name)
			for partition, end := range ends {
				if o, _ := offsets.Lookup(itemsTopic, int32(partition)); err != nil || o.At < end {
					return fmt.Sprintf("%s has committed %d of %d in partition %d (%v)", name, o.At, end, partition, err)
				}
			}
		}
		return ""
	})
}

func (p *pipeline) checkArchive(name string, bucket *s3test.Bucket, offsets [itemsPartitions][]string) {
	objects := bucket.Objects(p.t)
	p.t.Logf("%s has %d objects", name, len(objects))
	for partition, want := range offsets {
		own := slices.DeleteFunc(slices.Clone(objects), func(o s3test.Object) bool {
			return !strings.Contains(o.Key, fmt.Sprintf("+%d+", partition))
		})
		s3test.ExactlyOnce(p.t, own, "offset", want)
	}
}
