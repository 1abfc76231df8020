package inspect

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/herder"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/retry"
)

const (
	// replayTime is for how long a request begins with more letters, and replayLimit how long
	// those may take that were begun.
	replayTime  = 30 * time.Second
	replayLimit = 75 * time.Second
)

// Replay implements [cluster.Watcher]. It is carried out where the connector's first task runs.
func (in *Inspector) Replay(ctx context.Context, name string, req cluster.ReplayRequest) (cluster.ReplayAnswer, error) {
	if req.All == (len(req.Letters) > 0) {
		return cluster.ReplayAnswer{}, cluster.Errorf(400, "Either letters, a list of ids, or all=true is expected")
	}
	queue, err := in.queueOf(ctx, name)
	if err != nil {
		return cluster.ReplayAnswer{}, err
	}
	tasks, err := in.presentTasks(ctx, name)
	if err != nil {
		return cluster.ReplayAnswer{}, err
	}
	left, err := parseLeft(req.Next)
	if err != nil {
		return cluster.ReplayAnswer{}, err
	}
	var done letterSet
	changed := make(map[queuePart]bool) // the partitions of done that are not stored
	store := func(ctx context.Context) error {
		defer clear(changed)
		return in.o.Offsets.Put(ctx, cluster.LetterOwner(name), settledOffsets(done, maps.Keys(changed)))
	}
	shared, nameless := in.sharesQueue(name, queue), new(atomic.Int64)
	ctx, cancel := context.WithTimeout(ctx, replayLimit)
	defer cancel()
	want := worker.Replay{ID: tasks[0], Queue: queue, Left: left, Until: time.Now().Add(replayTime),
		Pending: func(queue string, partition int32, from, to int64) [][2]int64 {
			return done[queuePart{queue, partition}].gaps(from, to)
		},
		Wanted: func(l *deadletter.Letter) bool {
			if p := (queuePart{l.Queue, l.Partition}); !ownLetter(l, name) && req.All {
				// Otherwise a shared queue would need a range for each letter, and each replay would read it again.
				done[p], changed[p] = done[p].add(l.Offset, l.Offset), true
			}
			if !ownLetter(l, name) || done.has(l) {
				return false
			}
			if l.Note.Connector == "" && req.All && shared {
				nameless.Add(1)
				return false
			}
			return true
		},
		Done: func(ctx context.Context, letters []*deadletter.Letter) error {
			for _, l := range letters {
				p := queuePart{l.Queue, l.Partition}
				done[p], changed[p] = done[p].add(l.Offset, l.Offset), true
			}
			return store(ctx)
		}}
	if !req.All {
		want.IDs = req.Letters
	}
	var r worker.Replayed
	err = in.o.Herder.RunOnOwner(ctx, cluster.Unit(tasks[0]), func() (err error) {
		marks, release, err := in.lockLetters(ctx, name)
		if err != nil {
			return err
		}
		defer release()
		done = marks.settled
		s := in.o.Configs.Snapshot()
		want.Config = worker.WantedTask{Config: s.TaskConfig(tasks[0]), Connector: s.AppliedConfig(name)}
		if in.o.Cluster != nil {
			want.Config.Member, want.Config.Epoch = in.o.Cluster.Assignment(cluster.Unit(tasks[0]))
		}
		if r, err = in.o.Local.Replay(ctx, want); err == nil && len(changed) > 0 {
			return store(ctx)
		}
		if errors.Is(err, worker.ErrReplayUnfinished) {
			if err = nil; in.o.Cluster != nil && r.Written+r.Failed+r.Filtered == 0 {
				err = worker.ErrNotHere // soon it is somewhere, perhaps here
			}
		}
		return choiceError(err, name, req.Next, "replayed")
	})
	out := cluster.ReplayAnswer{Replayed: r.Written + r.Failed + r.Filtered, Written: r.Written, Failed: r.Failed,
		Filtered: r.Filtered, Unknown: r.Unknown + int(nameless.Load()), Next: formatLeft(r.Left)}
	if started, ok := errors.AsType[*herder.LocalError](err); ok {
		if refused, ok := errors.AsType[*cluster.Error](started.Err); ok {
			return out, refused
		}
		err = cluster.Errorf(500, "Not all dead letters of connector %s could be replayed: %v. %d were written before, "+
			"%d failed again, and neither come a second time", name, in.o.Plugins.HideSecrets(started.Err), r.Written, r.Failed)
	}
	return out, err
}

// choiceError gives a status to the errors that a request causes by its choice of records. It returns others unchanged.
func choiceError(err error, name string, next *string, verb string) error {
	if bad, ok := errors.AsType[*worker.RangeError](err); ok {
		return cluster.Errorf(400, "next is %q, but %v; the next of an earlier response is expected", *next, bad)
	}
	if unknown, ok := errors.AsType[*worker.UnknownLettersError](err); ok {
		return cluster.Errorf(404, "Connector %s has no dead letter %s. Nothing was %s", name,
			strings.Join(unknown.IDs, ", "), verb)
	}
	return err
}

// sharesQueue reports whether another connector has the same dead letter queue: then nobody knows
// whose the letters are that name no connector.
func (in *Inspector) sharesQueue(name string, config map[string]string) bool {
	s := in.o.Configs.Snapshot()
	return slices.ContainsFunc(s.Connectors(), func(other string) bool {
		return other != name && queueOf(s.Config(other)) == queueOf(config)
	})
}

// presentTasks checks the configurations every tasksPoll, for at most tasksTimeout.
const (
	tasksPoll    = 100 * time.Millisecond
	tasksTimeout = 10 * time.Second
)

// presentTasks returns the tasks of a connector once they are those of its present configuration:
// somebody may have corrected it a moment ago.
func (in *Inspector) presentTasks(ctx context.Context, name string) ([]connectors.TaskID, error) {
	in.o.Herder.CatchUp(ctx)
	ctx, cancel := context.WithTimeout(ctx, tasksTimeout)
	defer cancel()
	for {
		s := in.o.Configs.Snapshot()
		tasks := s.Tasks(name)
		switch target, _ := s.TargetState(name); {
		case target == connectors.Stopped:
			return nil, cluster.Errorf(409,
				"Connector %s is stopped, and one of its tasks is to replay the letters: resume it first", name)
		case len(tasks) > 0 && (s.AppliedConfig(name) == nil || maps.Equal(s.AppliedConfig(name), s.Config(name))):
			return tasks, nil
		}
		if !retry.Sleep(ctx, tasksPoll) {
			return nil, cluster.Errorf(409, "Connector %s has made no tasks from its present configuration yet, of which one is to replay the letters: GET /connectors/%s/explain says why", name, name)
		}
	}
}

// parseLeft reads ranges of offsets by partition, as in "0:57-120,1:3-9".
func parseLeft(next *string) (map[int32][2]int64, error) {
	if next == nil {
		return nil, nil
	}
	out := make(map[int32][2]int64)
	for part := range strings.SplitSeq(*next, ",") {
		p, offsets, _ := strings.Cut(part, ":")
		first, last, _ := strings.Cut(offsets, "-")
		partition, err := strconv.ParseInt(p, 10, 32)
		from, ferr := strconv.ParseInt(first, 10, 64)
		to, terr := strconv.ParseInt(last, 10, 64)
		if err != nil || ferr != nil || terr != nil || from > to {
			return nil, cluster.Errorf(400, "next is %q; the next of an earlier response is expected", *next)
		}
		out[int32(partition)] = [2]int64{from, to}
	}
	return out, nil
}

func formatLeft(left map[int32][2]int64) *string {
	var parts []string
	for _, p := range slices.Sorted(maps.Keys(left)) {
		if r := left[p]; r[0] < r[1] {
			parts = append(parts, strconv.Itoa(int(p))+":"+strconv.FormatInt(r[0], 10)+"-"+strconv.FormatInt(r[1], 10))
		}
	}
	if parts == nil {
		return nil
	}
	text := strings.Join(parts, ",")
	return &text
}
