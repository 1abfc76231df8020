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
				id := "INT"
				if kind == "postgresql" { // the column does not own the sequence, so it has no counter
					db.run("CREATE SEQUENCE s")
					id = "INT DEFAULT nextval('s')"
				}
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
				if mode == Incrementing && r.Risks()[0].Cure.Action == advice.ActionResetOffsets {
					t.Error("the risk offers a reset, which would repeat the table")
				}
				r.task.readers[0].ends.next = time.Now().Add(time.Hour)
				insert(4)
				r.expect("o", 1, 2, 3, 4)
				r.rounds(2)
				if got := r.Risks(); len(got) > 0 {
					t.Errorf("got %+v after the next row", got)
				}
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

func TestCounterShowsThatIDsStartedOver(t *testing.T) {
	t.Parallel()
	for kind, sql := range map[string]struct{ id, truncate string }{
		"postgresql": {"SERIAL", "TRUNCATE o RESTART IDENTITY"},
		"mariadb":    {"INT AUTO_INCREMENT", "TRUNCATE o"},
	} {
		t.Run(kind, func(t *testing.T) {
			url, user := urlOf(t, kind)
			c, db := polling(t, url, user, Incrementing, "o")
			db.run("CREATE TABLE o (id " + sql.id + " PRIMARY KEY, n INT)")
			insert := func(n int) {
				for range n {
					db.run("INSERT INTO o (n) VALUES (0)")
				}
			}
			insert(5)
			r := startTask(t, c)
			expectLost := func(want int64) {
				t.Helper()
				r.expectFindings(finding.RowsBelowPosition)
				if got := r.Losses()[0].Count; got != want {
					t.Fatalf("got %d lost rows, want %d", got, want)
				}
			}
			r.expect("o", upTo(5)...)
			db.run("DELETE FROM o WHERE id = 5")
			r.expectFindings()

			db.run(sql.truncate)
			insert(2)
			expectLost(2)
			expectLost(2)
			r.restart(c)
			expectLost(2)
			insert(1)
			expectLost(3)
			insert(3)
			r.expect("o", upTo(6)...)
			expectLost(5)

			r.ResolveLoss(finding.RowsBelowPosition, "o")
			db.run(sql.truncate)
			r.expectFindings(finding.PositionBeyondEnd)
			insert(1)
			expectLost(1)
		})
	}
}

func TestExplicitIDsAboveTheSequenceAreNoLoss(t *testing.T) {
	t.Parallel()
	url, user := urlOf(t, "postgresql")
	c, db := polling(t, url, user, Incrementing, "o")
	db.run("CREATE TABLE o (id SERIAL PRIMARY KEY)")
	db.run("INSERT INTO o VALUES (1), (2), (3)")
	r := startTask(t, c)
	r.expect("o", 1, 2, 3)
	db.run("DELETE FROM o WHERE id = 3")
	r.expectFindings(finding.PositionBeyondEnd)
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
