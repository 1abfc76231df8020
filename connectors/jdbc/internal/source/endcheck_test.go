package source

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// expectFindings runs the check of the table's end, and compares the codes of the risks and the losses.
func (r *running) expectFindings(want ...string) {
	r.t.Helper()
	r.task.readers[0].ends.next = time.Time{}
	r.rounds(2)
	var got []string
	for _, f := range append(r.Risks(), r.Losses()...) {
		got = append(got, f.Code)
	}
	if !slices.Equal(got, want) {
		r.t.Fatalf("got the findings %+v, want %v", append(r.Risks(), r.Losses()...), want)
	}
}

func TestPositionBeyondTheEnd(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"sqlite", "postgresql", "mariadb"} {
		for name, mode := range incrementalModes {
			t.Run(kind+"/"+name, func(t *testing.T) {
				url, user := urlOf(t, kind)
				c, db := polling(t, url, user, mode, "o")
				id := map[bool]string{false: "INT", true: "SERIAL"}[kind == "postgresql"]
				db.run("CREATE TABLE o (id " + id + " NOT NULL, ts TIMESTAMP NOT NULL)")
				insert := func(ids ...int) {
					for _, id := range ids {
						ts := fmt.Sprintf("'2024-01-%02d 10:00:00'", id)
						if kind == "sqlite" {
							ts = fmt.Sprint(1700000000000 + id*1000)
						}
						db.run(fmt.Sprintf("INSERT INTO o VALUES (%d, %s)", id, ts))
					}
				}
				var risk []string
				if mode == Incrementing {
					risk = []string{finding.PositionBeyondEnd}
				}
				insert(1, 2, 3)
				r := startTask(t, c)
				r.expect("o", 1, 2, 3)
				r.expectFindings()

				db.run("DELETE FROM o WHERE id = 3") // the newest row
				r.expectFindings(risk...)
				insert(4)
				r.expect("o", 1, 2, 3, 4)
				r.expectFindings()

				db.run("DELETE FROM o") // a queue
				r.expectFindings()
				insert(5)
				r.expect("o", 1, 2, 3, 4, 5)
				r.expectFindings()

				db.run("DELETE FROM o") // the keys start over while no task runs
				insert(1)
				r.restart(c)
				r.expectFindings(risk...)
				insert(2, 3)
				r.expectFindings(append(risk, finding.RowsBelowPosition)...)
				loss := r.Losses()[0]
				if loss.Subject != "o" || loss.Count != 2 || loss.Cure.Action != advice.ActionResetOffsets {
					t.Errorf("got %+v", loss)
				}
				r.ResolveLoss(loss.Code, loss.Subject)
				r.restart(c)
				r.expectFindings(risk...)

				db.run("DELETE FROM o") // they start over and pass the position between two checks
				r.expectFindings()
				insert(1, 2, 3, 4, 5, 6)
				r.expectFindings(finding.RowsBelowPosition)

				reset := startTask(t, c)
				reset.expect("o", upTo(6)...)
				reset.expectFindings()
			})
		}
	}
}

func TestPositionAheadOfTheClock(t *testing.T) {
	url, user := urlOf(t, "sqlite")
	c, db := polling(t, url, user, Timestamp, "o")
	db.run("CREATE TABLE o (id INT NOT NULL, ts TIMESTAMP NOT NULL)")
	r := startTask(t, c)
	r.Store(r.task.readers[0].template.SourcePartition,
		data.NewStringMap(stampKey, data.OfInt64(time.Now().Add(9*time.Hour).UnixMilli())))
	r.restart(c)
	r.expectFindings(finding.PositionBeyondEnd)
	db.run(fmt.Sprintf("INSERT INTO o VALUES (1, %d)", time.Now().Add(5*time.Minute).UnixMilli()))
	r.expectFindings(finding.PositionBeyondEnd, finding.RowsBelowPosition)
}
