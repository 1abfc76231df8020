package restore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/s3/store"
)

const (
	// maxQueue limits the objects that one listing queues. The task lists again when it has restored them.
	maxQueue = 20_000

	// uploadTime is how long an object may lack keys or headers that other objects have. The Java sink can upload
	// them after the values.
	uploadTime = time.Minute
)

type file struct {
	store.Object
	fileFormat
}

// object is one cut of the sink: the files of its values, keys and headers. An absent file has no name.
type object struct {
	series
	start     int64
	tombstone bool
	files     [parts]file
	progress  *progress
}

// main returns the file whose arrival creates the object.
func (o *object) main() *file {
	if o.tombstone && o.files[valuesPart].Name == "" {
		return &o.files[keysPart]
	}
	return &o.files[valuesPart]
}

func (o *object) name() string    { return o.main().Name }
func (o *object) modified() int64 { return o.main().Modified.UnixMilli() }

// tally is the result of a listing for one series.
type tally struct {
	begun     []nameHash // the window before the listing, sorted
	window    []mark
	older     int64
	newest    int64
	has       [parts]bool
	current   bool    // the current object is listed
	newestOld *object // the most recently modified object below the floor
	rewritten *object // an object that is done and was modified after the previous listing
}

// examples counts names and keeps the first.
type examples struct {
	count int
	first string
}

func (e *examples) add(name string) {
	e.count++
	e.first = cmp.Or(e.first, name)
}

// scan is one listing of the bucket. Its memory does not depend on the number of objects.
type scan struct {
	task *task
	now  time.Time

	last     string    // the last name listed
	stem     string    // the stem of the objects in partial
	partial  []*object // later names may add files to them
	complete []*object // not yet counted

	tallies    map[*progress]*tally
	queue      []*object
	truncated  bool // the queue lacks objects
	recognized int
	foreign    examples // names that do not fit the settings
	orphans    examples // keys and headers without values
	tombstones examples // the topics of the objects of tombstones
}

func newScan(t *task, now time.Time) *scan {
	return &scan{task: t, now: now, tallies: make(map[*progress]*tally)}
}

var errUnordered = errors.New("the listing is not in the order of the names")

// list runs a listing to its end. After an outage it continues behind the last name.
func (t *task) list(ctx context.Context) (*scan, error) {
	if t.unordered {
		return t.listUnordered(ctx)
	}
	s := newScan(t, time.Now())
	err := t.bucket.retrying(ctx, func() error {
		listing := store.Listing{Prefix: t.settings.names.prefix, StartAfter: s.last}
		return t.bucket.client.List(ctx, listing, func(page []store.Object) error {
			for _, o := range page {
				if o.Name < s.last {
					return errUnordered
				}
				s.add(o)
			}
			return s.count(ctx)
		})
	})
	if t.unordered = errors.Is(err, errUnordered); t.unordered {
		return t.listUnordered(ctx)
	}
	if err != nil {
		return nil, err
	}
	return s, s.finish(ctx)
}

// listUnordered is list for a store that returns names in any order, as a directory bucket does. It holds all names in
// memory to sort them, and starts again after an outage.
func (t *task) listUnordered(ctx context.Context) (*scan, error) {
	s := newScan(t, time.Now())
	var all []store.Object
	err := t.bucket.retrying(ctx, func() error {
		all = all[:0]
		listing := store.Listing{Prefix: t.settings.names.prefix}
		return t.bucket.client.List(ctx, listing, func(page []store.Object) error {
			all = append(all, page...)
			return nil
		})
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b store.Object) int { return strings.Compare(a.Name, b.Name) })
	for page := range slices.Chunk(all, 1000) {
		for _, o := range page {
			s.add(o)
		}
		if err := t.bucket.retrying(ctx, func() error { return s.count(ctx) }); err != nil {
			return nil, err
		}
	}
	return s, s.finish(ctx)
}

// finish follows the last name.
func (s *scan) finish(ctx context.Context) error {
	s.complete = append(s.complete, s.partial...)
	defer s.trim()
	return s.count(ctx)
}

// add groups files into objects. The names of an object's files share a stem, so they are listed together.
func (s *scan) add(listed store.Object) {
	s.last = listed.Name
	name, ok := s.task.settings.names.parse(listed.Name)
	if !ok {
		if !strings.HasSuffix(listed.Name, "/") { // consoles create such objects for folders
			s.foreign.add(listed.Name)
		}
		return
	}
	s.recognized++
	if !s.task.share.owns(name.topic, name.partition) {
		return
	}
	if name.stem != s.stem {
		s.complete = append(s.complete, s.partial...)
		s.stem, s.partial = name.stem, s.partial[:0]
	}
	i := slices.IndexFunc(s.partial, func(o *object) bool { return o.replay == name.replay })
	if i < 0 {
		i = len(s.partial)
		s.partial = append(s.partial, &object{series: name.series, start: name.start, tombstone: name.tombstone})
	}
	// After a change of the sink's compression, a cut can exist twice. The later upload is the committed one.
	if f := &s.partial[i].files[name.part]; f.Name == "" || listed.Modified.After(f.Modified) {
		*f = file{listed, name.fileFormat}
	}
}

// count adds the complete objects to the tallies and the queue.
func (s *scan) count(ctx context.Context) error {
	if err := s.task.loadProgress(ctx, s.complete); err != nil {
		return err
	}
	for _, o := range s.complete {
		o.progress = s.task.progress[o.series]
		if o.name() != "" {
			s.countObject(o)
		} else if keys := o.files[keysPart]; keys.Name != "" && s.now.Sub(keys.Modified) > settleTime {
			s.orphans.add(keys.Name)
		}
	}
	s.complete = s.complete[:0]
	return nil
}

func compareHashes(a, b nameHash) int { return bytes.Compare(a[:], b[:]) }

func (s *scan) tally(p *progress) *tally {
	t := s.tallies[p]
	if t == nil {
		t = &tally{newest: p.modified}
		for _, m := range p.window {
			t.begun = append(t.begun, m.hash)
		}
		slices.SortFunc(t.begun, compareHashes)
		s.tallies[p] = t
	}
	return t
}

func (s *scan) countObject(o *object) {
	p, t := o.progress, s.tally(o.progress)
	t.newest = max(t.newest, o.modified())
	for i, f := range o.files {
		t.has[i] = t.has[i] || f.Name != ""
	}
	if o.files[valuesPart].Name == "" {
		s.tombstones.add(o.topic)
	}
	begun := o.start < p.floor
	if begun {
		t.older++
		if t.newestOld == nil || o.modified() > t.newestOld.modified() {
			t.newestOld = o
		}
	} else {
		hash := hashOf(o.name())
		if _, begun = slices.BinarySearchFunc(t.begun, hash, compareHashes); begun {
			t.window = append(t.window, mark{hash, o.start, o.modified()})
		}
	}
	t.current = t.current || o.name() == p.object
	switch {
	case !begun || p.resumes(o.name()):
		if s.queue = append(s.queue, o); len(s.queue) >= 2*s.task.queueLimit {
			s.trim()
		}
	case p.modified != unknown && o.modified() > p.modified:
		t.rewritten = o
	}
}

// trim orders the queue and cuts it to its limit. An unfinished object comes first, because a source offset has only
// one position inside an object.
func (s *scan) trim() {
	slices.SortFunc(s.queue, func(a, b *object) int {
		return cmp.Or(cmp.Compare(rank(a.progress.resumes(a.name())), rank(b.progress.resumes(b.name()))),
			cmp.Compare(a.start, b.start), strings.Compare(a.name(), b.name()))
	})
	if limit := s.task.queueLimit; len(s.queue) > limit {
		s.queue, s.truncated = slices.Delete(s.queue, limit, len(s.queue)), true
	}
}

// postponeIncomplete removes new objects whose keys or headers may still be in flight, and their successors. It
// reports whether there were any.
func (s *scan) postponeIncomplete() bool {
	postponed := make(map[*progress]bool)
	s.queue = slices.DeleteFunc(s.queue, func(o *object) bool {
		has := s.tally(o.progress).has
		lacks := has[keysPart] && o.files[keysPart].Name == "" || has[headersPart] && o.files[headersPart].Name == ""
		if lacks && s.now.Sub(o.main().Modified).Abs() < uploadTime {
			postponed[o.progress] = true
		}
		return postponed[o.progress]
	})
	return len(postponed) > 0
}

// loadProgress reads the source offsets of the series that the task sees for the first time.
func (t *task) loadProgress(ctx context.Context, objects []*object) error {
	var missing []series
	var partitions []*data.MapValue
	for _, o := range objects {
		if t.progress[o.series] == nil && !slices.Contains(missing, o.series) {
			missing, partitions = append(missing, o.series), append(partitions, o.sourcePartition())
		}
	}
	if missing == nil {
		return nil
	}
	offsets, err := t.tc.Offsets().Offsets(ctx, partitions)
	if err != nil {
		return err
	}
	for i, s := range missing {
		p, err := parseProgress(partitions[i], offsets[i])
		if err != nil {
			return foreignOffset(partitions[i], err)
		}
		t.progress[s] = p
	}
	return nil
}
