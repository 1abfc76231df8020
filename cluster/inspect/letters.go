package inspect

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/preview"
)

// Letters implements [cluster.Watcher].
func (in *Inspector) Letters(ctx context.Context, name string, q cluster.LetterQuery) (cluster.Letters, error) {
	config, err := in.queueOf(ctx, name)
	if err != nil {
		return cluster.Letters{}, err
	}
	page := deadletter.Page{Limit: q.Limit}
	if q.Before != "" {
		if page.Before, err = parseBefore(q.Before); err != nil {
			return cluster.Letters{}, err
		}
	}
	marks, err := in.letterMarks(ctx, name)
	if err != nil {
		return cluster.Letters{}, err
	}
	page.Wanted = func(l *deadletter.Letter) bool {
		return ownLetter(l, name) && (q.All || !marks.settled.has(l)) &&
			(q.Task == nil || l.Note.Connector != "" && l.Note.Task == *q.Task) &&
			(q.Stage == "" || strings.EqualFold(l.Note.Stage, q.Stage))
	}
	list, next, queue, err := in.readPage(ctx, name, config, page)
	if err != nil {
		return cluster.Letters{}, cluster.Errorf(500, "Failed to read the dead letters of connector %s: %v", name,
			in.o.Plugins.HideSecrets(err))
	}
	out := cluster.Letters{Name: name, Topic: queueOf(config), Letters: []cluster.Letter{}, End: formatEnd(queue)}
	printer := preview.Printer{Hide: in.o.Plugins.Resolver.Hide,
		Text: commonconfig.Parse(config).DeadLetters.PreviewText}
	previews := in.o.Local.Previews(config)
	ctx, cancel := context.WithTimeout(ctx, preview.RegistryTimeout)
	defer cancel()
	for _, l := range list {
		show := func(e preview.Excerpt, isKey bool) *string {
			if e.Null() {
				return nil
			}
			return new(previews.Show(ctx, printer, e, l.Note.Topic, isKey))
		}
		shown := letterOf(l)
		shown.Key, shown.Value = show(l.Key, true), show(l.Value, false)
		shown.Discarded, shown.Message = marks.discarded.has(l), printer.Message(shown.Message)
		shown.Replayed = marks.settled.has(l) && !shown.Discarded
		out.Letters = append(out.Letters, shown)
	}
	if next != nil {
		text := formatBefore(next)
		out.Next = &text
	}
	return out, nil
}

// readPage reads a page of a connector's queue. It also returns the queue, which is closed.
func (in *Inspector) readPage(ctx context.Context, name string, config map[string]string, p deadletter.Page) (
	list []*deadletter.Letter, next map[int32]int64, q *deadletter.Queue, err error) {
	q, err = in.o.Local.OpenQueue(ctx, name, config)
	if err != nil {
		return nil, nil, nil, err
	}
	defer q.Close()
	list, next, err = q.Page(ctx, p)
	return list, next, q, err
}

// queueOf returns the configuration, resolved, of a connector that has a dead letter queue.
func (in *Inspector) queueOf(ctx context.Context, name string) (map[string]string, error) {
	config, err := in.configOf(ctx, name)
	if err != nil {
		return nil, in.o.Plugins.HideSecrets(err)
	}
	if queueOf(config) == "" {
		return nil, cluster.Errorf(400, "Connector %s has no dead letter queue: %s is not set", name,
			commonconfig.DeadLetterTopic)
	}
	return config, nil
}

// ownLetter reports whether a letter is of a connector, as far as can be known: several may have
// one queue.
func ownLetter(l *deadletter.Letter, name string) bool {
	return l.Note.Connector == "" || l.Note.Connector == name
}

func letterOf(l *deadletter.Letter) cluster.Letter {
	out := cluster.Letter{ID: l.Note.ID, Tries: l.Note.Tries, Partition: l.Partition, Offset: l.Offset,
		Stage: l.Note.Stage, Class: l.Note.Class, Exception: l.Note.Exception, Message: l.Note.Message, Bytes: l.Size}
	if l.Note.At > 0 {
		at := time.UnixMilli(l.Note.At).UTC()
		out.At = &at
	}
	if l.Note.Connector != "" {
		out.Task = &l.Note.Task
	}
	if l.Note.Topic != "" {
		r := &cluster.LetterRecord{Topic: l.Note.Topic}
		if l.Note.Partition != data.NoPartition {
			r.Partition = &l.Note.Partition
		}
		if l.Note.Timestamp >= 0 {
			at := time.UnixMilli(l.Note.Timestamp).UTC()
			r.Timestamp = &at
		}
		if at := l.Note.Source; at != nil {
			r.SourcePartition, r.SourceOffset = at.Partition, at.Offset
		} else {
			r.Offset = &l.Note.Offset
		}
		out.Record = r
	}
	return out
}

// parseBefore reads offsets by partition, as in "0:57,1:3".
func parseBefore(text string) (map[int32]int64, error) {
	out := make(map[int32]int64)
	for part := range strings.SplitSeq(text, ",") {
		p, at, _ := strings.Cut(part, ":")
		partition, err := strconv.ParseInt(p, 10, 32)
		offset, oerr := strconv.ParseInt(at, 10, 64)
		if err != nil || oerr != nil || partition < 0 || offset < 0 {
			return nil, cluster.Errorf(400, "before is %q; the next of an earlier response is expected", text)
		}
		out[int32(partition)] = offset
	}
	return out, nil
}

func formatBefore(next map[int32]int64) string {
	var parts []string
	for _, p := range slices.Sorted(maps.Keys(next)) {
		parts = append(parts, fmt.Sprintf("%d:%d", p, next[p]))
	}
	return strings.Join(parts, ",")
}

// queueOf returns the topic of a connector's dead letter queue, or "".
func queueOf(config map[string]string) string { return commonconfig.Parse(config).DeadLetters.Topic }
