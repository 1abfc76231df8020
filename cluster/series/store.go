// Package series keeps the last hour of each connector's throughput, lag and errors, in memory.
//
// Shape. Every node samples its own tasks once per [Step] into a log of which it is the only writer, the origin. A
// log has a track of points for each connector, and a point holds until the next one, so an idle connector adds
// nothing. Nodes copy each other's logs: a node sends how far it has each log, and receives the rest. The samples of
// a node therefore outlive it. A connector's series is the sum of its tracks in all logs.
//
// Memory. A point takes 40 bytes, and a track has at most 241. So each node holds at most 11 KB for each connector
// and node that ran its tasks in the last hour.
package series

import (
	"crypto/rand"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// Step is the time that one value covers. Step n begins n steps after the Unix epoch.
	Step = 15 * time.Second
	// Steps is the number of steps that are kept.
	Steps = 240

	stepSeconds = int64(Step / time.Second)
	// maxDeltaPoints ends a response after the log that exceeds it. The next request gets the other logs.
	maxDeltaPoints = 200_000
)

// Values of [Point.Lag] that are not a number of records.
const (
	noPartitions = -1 // a source, or sink tasks without partitions
	unknownLag   = -2
)

// Point describes a connector's tasks on one node, in each step from Step until the next point.
type Point struct {
	Lag     int64  `json:"l,omitempty"` // records at the end of the step, noPartitions or unknownLag
	Step    uint32 `json:"s"`
	Records uint32 `json:"r,omitempty"`
	Written uint32 `json:"c,omitempty"` // records that the destination has accepted
	Errors  uint32 `json:"e,omitempty"`

	Stayed  uint16 `json:"t,omitempty"` // tasks that were on the node during the whole step
	Arrived uint16 `json:"a,omitempty"` // tasks that were there only at its end
	Left    uint16 `json:"d,omitempty"` // tasks that were there only at its start
	Wanted  uint16 `json:"w,omitempty"` // tasks that the connector has in the whole cluster

	Sampled bool `json:"p,omitempty"` // false: the node ran no task of the connector, or took no sample
	New     bool `json:"n,omitempty"` // the tasks that arrived have new configurations, so they ran nowhere before
	// Restarted reports that a task was restarted on request, which does not always change its status.
	Restarted bool `json:"q,omitempty"`
	// HasWritten reports whether Written is known. A node of an earlier release neither samples nor relays it.
	HasWritten bool `json:"h,omitempty"`
	// WholeLag reports that Lag is that of the whole connector, measured in Kafka because tasks have failed.
	WholeLag bool `json:"k,omitempty"`
}

// Versions maps each origin to the last step that a node has of its log.
type Versions map[string]uint32

// Delta is the part of a log after the step After.
type Delta struct {
	Origin  string             `json:"origin"`
	After   uint32             `json:"after"`
	Through uint32             `json:"through"`
	Tracks  map[string][]Point `json:"tracks,omitempty"`
}

// originLog holds the samples of one process.
type originLog struct {
	through uint32             // the last step that was sampled
	tracks  map[string][]Point // by connector, in the order of steps
}

// Store holds this node's log and its copies of the others. It is safe for concurrent use.
type Store struct {
	origin string

	mu   sync.Mutex
	logs map[string]*originLog
}

// NewStore returns an empty store with a new origin.
func NewStore() *Store { return &Store{origin: rand.Text()[:12], logs: make(map[string]*originLog)} }

// stepAt returns the step that contains t.
func stepAt(t time.Time) uint32 { return uint32(t.Unix() / stepSeconds) }

// record adds this node's samples of one step. It ignores a step that is not after the last, which happens when the
// clock was set back.
func (s *Store) record(step uint32, samples map[string]Point) {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.logs[s.origin]
	if own == nil {
		own = &originLog{tracks: make(map[string][]Point)}
		s.logs[s.origin] = own
	}
	if step <= own.through {
		return
	}
	for name := range own.tracks {
		if _, ok := samples[name]; !ok || step > own.through+1 {
			own.extend(name, Point{Step: own.through + 1})
		}
	}
	for name, p := range samples {
		p.Step = step
		own.extend(name, p)
	}
	own.through = step
	s.expire(step)
}

// extend appends p to a track, unless the last point has the same values.
func (l *originLog) extend(name string, p Point) {
	track := l.tracks[name]
	if len(track) > 0 {
		last := track[len(track)-1]
		if last.Step = p.Step; last == p {
			return
		}
	}
	l.tracks[name] = append(track, p)
}

// expire drops what is older than [Steps]. The caller holds s.mu.
func (s *Store) expire(now uint32) {
	for origin, l := range s.logs {
		oldest := max(now, l.through, Steps) - Steps // the origin's clock may be ahead
		if l.through < oldest {
			delete(s.logs, origin)
			continue
		}
		for name, track := range l.tracks {
			expired := 0
			for expired+1 < len(track) && track[expired+1].Step <= oldest {
				expired++
			}
			switch track = slices.Delete(track, 0, expired); {
			case len(track) == 1 && !track[0].Sampled && track[0].Step <= oldest:
				delete(l.tracks, name)
			case len(track) < cap(track)/4:
				l.tracks[name] = slices.Clone(track)
			default:
				l.tracks[name] = track
			}
		}
	}
}

// Versions returns how far the store has each log.
func (s *Store) Versions() Versions {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make(Versions, len(s.logs))
	for origin, l := range s.logs {
		out[origin] = l.through
	}
	return out
}

// Since returns what a store with the given versions lacks.
func (s *Store) Since(have Versions) []Delta {
	s.mu.Lock()
	defer s.mu.Unlock()
	out, points := []Delta{}, 0
	for _, origin := range slices.Sorted(maps.Keys(s.logs)) {
		l := s.logs[origin]
		if l.through <= have[origin] || points > maxDeltaPoints {
			continue
		}
		d := Delta{Origin: origin, After: have[origin], Through: l.through, Tracks: make(map[string][]Point)}
		for name, track := range l.tracks {
			if newer := pointsAfter(track, d.After); len(newer) > 0 {
				d.Tracks[name] = slices.Clone(newer)
				points += len(newer)
			}
		}
		out = append(out, d)
	}
	return out
}

func pointsAfter(track []Point, step uint32) []Point {
	i := len(track)
	for i > 0 && track[i-1].Step > step {
		i--
	}
	return track[i:]
}

// Merge adds the result of another store's [Store.Since]. Deltas may overlap and arrive in any order.
func (s *Store) Merge(deltas []Delta) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range deltas {
		l := s.logs[d.Origin]
		if l == nil {
			l = &originLog{tracks: make(map[string][]Point)}
		}
		if d.Origin == s.origin || d.After > l.through || d.Through <= l.through {
			continue
		}
		for name, track := range d.Tracks {
			for _, p := range pointsAfter(track, l.through) {
				l.extend(name, p)
			}
		}
		l.through, s.logs[d.Origin] = d.Through, l
	}
}
