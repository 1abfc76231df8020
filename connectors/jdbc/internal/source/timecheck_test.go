package source

import (
	"fmt"
	"testing"
	"time"
)

func TestRowsAheadOfTheClockAreExplained(t *testing.T) {
	t.Parallel()
	for kind, ahead := range map[string]string{
		"postgresql": "now() + interval '9 hours'",
		"mariadb":    "now() + INTERVAL 9 HOUR",
		"sqlite":     fmt.Sprint(time.Now().Add(9 * time.Hour).UnixMilli()),
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			url, user := urlOf(t, kind)
			c, db := polling(t, url, user, TimestampIncrementing, "o")
			db.run("CREATE TABLE o (id INT NOT NULL, ts TIMESTAMP NOT NULL)", "INSERT INTO o VALUES (1, "+ahead+")")
			startTask(t, c).untilStatus("ts is ahead", "db.timezone")
			c.Tables, c.Query = nil, "SELECT * FROM o WHERE id > 0"
			r := startTask(t, c)
			r.untilStatus("the query", "db.timezone")
			if a := r.task.readers[0].advice(); len(a.Cures) == 0 || a.Cures[0].Edit[0] != "db.timezone" {
				t.Errorf("the advice is %+v", a)
			}
			db.run("DELETE FROM o")
			r.task.readers[0].times.next = time.Time{}
			r.until("an empty status", func() bool { return r.status == "" })
		})
	}
}

func TestSQLiteTimesInAnotherFormAreExplained(t *testing.T) {
	for _, test := range []struct{ parameters, value, want string }{
		{"", "'2024-01-01 10:00:00.000'", "Add date_class=TEXT"},
		{"?date_class=TEXT", "1700000000000", "Remove date_class=TEXT"},
	} {
		url, user := urlOf(t, "sqlite")
		c, db := polling(t, url+test.parameters, user, Timestamp, "o")
		db.run("CREATE TABLE o (id INT, ts TIMESTAMP NOT NULL)", "INSERT INTO o VALUES (1, "+test.value+")")
		r := startTask(t, c)
		r.untilStatus(test.want)
		if done, err := r.task.Finished(); done || err == nil {
			t.Errorf("%s: finished %v, %v", test.want, done, err)
		}
	}
}
