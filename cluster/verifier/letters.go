package verifier

import (
	"context"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// addLetters names the dead-letter records of the rows that the sink lost. The result is valid without them, so
// errors only end the search.
func (j *job) addLetters(rows []verify.Row) {
	wanted := map[verify.Position]*verify.Row{}
	for i, row := range rows {
		if row.Stage == verify.StageSink && row.Record.Topic != "" {
			wanted[row.Record] = &rows[i]
		}
	}
	config := j.configs.Config(j.name)
	if len(wanted) == 0 || commonconfig.Parse(config).DeadLetters.Topic == "" {
		return
	}
	ctx, cancel := context.WithTimeout(j.v.life, finishTimeout)
	defer cancel()
	config, err := j.v.o.Plugins.Resolve(ctx, config)
	if err != nil {
		return
	}
	queue, err := j.v.o.Worker.OpenQueue(ctx, j.name, config)
	if err != nil {
		return
	}
	defer queue.Close()
	page := deadletter.Page{Limit: len(wanted), Wanted: func(l *deadletter.Letter) bool {
		return wanted[originOf(l)] != nil && (l.Note.Connector == "" || l.Note.Connector == j.name)
	}}
	for more := true; more; more = page.Before != nil && len(wanted) > 0 {
		var letters []*deadletter.Letter
		letters, page.Before, _ = queue.Page(ctx, page)
		for _, l := range letters { // the newest first
			if row := wanted[originOf(l)]; row != nil {
				row.Letter = l.Note.ID
				delete(wanted, originOf(l))
			}
		}
	}
}

func originOf(l *deadletter.Letter) verify.Position {
	return verify.Position{Topic: l.Note.Topic, Partition: l.Note.Partition, Offset: l.Note.Offset}
}
