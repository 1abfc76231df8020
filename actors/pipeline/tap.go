package pipeline

import (
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/preview"
)

const (
	tapOpen  = 5 * time.Second        // after the last look
	tapEvery = 250 * time.Millisecond // between two samples, at least
	tapKeeps = 20                     // samples
)

// Tap follows single records of a task through its stages while somebody looks. While nobody
// does, a batch costs one atomic load. It is safe for concurrent use; a nil Tap takes nothing.
type Tap struct {
	Text bool                // show what records say, not only their form
	Hide func(string) string // takes secrets out of a text; nil: there are none

	open atomic.Bool

	mu      sync.Mutex
	closing *time.Timer
	last    time.Time
	kept    []*Sample
}

// Sample is one record as it was after each stage. It belongs to its batch until it is done, and
// does not change afterwards.
type Sample struct {
	ID     string        `json:"id"`
	Task   int           `json:"task"`
	At     time.Time     `json:"at"`
	Record string        `json:"record"`
	Stages []SampleStage `json:"stages"`

	unmasked []SampleStage // parallel to Stages, for the requests that may see values

	tap   *Tap
	index int  // in the batch
	shown int  // the stages of a [Hosted] route before this one are shown
	ahead bool // a plugin host has already transformed what it converted
}

// SampleStage is what one stage made of a record.
type SampleStage struct {
	Stage   string `json:"stage"` // read, convert, or transforms.ALIAS
	Topic   string `json:"topic,omitempty"`
	Key     string `json:"key,omitempty"`
	Value   string `json:"value,omitempty"`
	Headers string `json:"headers,omitempty"`
	Then    Then   `json:"then,omitempty"` // instead of the record, if it ended here
	Error   string `json:"error,omitempty"`

	encoded *encoded // nil: the previews are final
}

// The names of stages in a sample.
const (
	ReadStage    = "read"
	ConvertStage = "convert"
)

// Look opens the tap for some seconds, and returns the last samples, the oldest first.
func (t *Tap) Look() []*Sample {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closing == nil {
		t.closing = time.AfterFunc(tapOpen, t.close)
	}
	t.closing.Reset(tapOpen)
	t.open.Store(true)
	return t.kept[:len(t.kept):len(t.kept)]
}

func (t *Tap) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open.Store(false)
	t.kept = nil
}

// Begin chooses a record of a batch that was just read, if a sample is due.
func (t *Tap) Begin(b *Batch, task int, sink bool) {
	if t == nil || !t.open.Load() || b.Live() == 0 || !t.due() {
		return
	}
	s := &Sample{ID: strconv.FormatUint(rand.Uint64(), 36), Task: task, At: time.Now().UTC(), tap: t,
		index: b.FirstLive(rand.IntN(len(b.Records)))}
	b.sample = s
	r := reportOf(sink, "", b, s.index, "", nil)
	s.Record = t.printer(false).Cut(r.Where())
	b.Show(ReadStage, sink)
}

// WantsSample reports whether [Tap.Begin] would take a sample now.
func (t *Tap) WantsSample() bool {
	if t == nil || !t.open.Load() {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.last) >= tapEvery
}

func (t *Tap) due() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.last) < tapEvery {
		return false
	}
	t.last = time.Now()
	return true
}

// Show adds to the batch's sample, if it has one, what a stage has made of the record: its bytes
// if raw is true.
func (b *Batch) Show(stage string, raw bool) {
	s := b.sample
	if s == nil || s.ahead {
		return
	}
	switch b.States[s.index] {
	case Live:
		if raw {
			s.add(func(p preview.Printer) SampleStage { return rawStage(p, stage, &b.Raw[s.index]) })
		} else {
			s.add(func(p preview.Printer) SampleStage { return recordStage(p, stage, &b.Records[s.index]) })
		}
	case Filtered:
		s.add(func(preview.Printer) SampleStage { return SampleStage{Stage: stage, Then: "filtered"} })
		b.EndSample()
	}
}

// sampled returns the index of the record that is followed; -1 for none.
func (b *Batch) sampled() int {
	if b.sample == nil {
		return -1
	}
	return b.sample.index
}

// showFailure ends the sample if it is of record i, which a stage could not take.
func (b *Batch) showFailure(i int, stage string, err, fatal error) {
	if i != b.sampled() {
		return
	}
	then := LeftOut
	if fatal != nil {
		then = EndsTask
	}
	b.sample.add(func(p preview.Printer) SampleStage {
		return SampleStage{Stage: stage, Then: then, Error: p.Cut(p.Message(errtext.Line("", err)))}
	})
	b.EndSample()
}

// EndSample hands the batch's sample, if it has one, to those who look.
func (b *Batch) EndSample() {
	s := b.sample
	if s == nil {
		return
	}
	b.sample = nil
	t := s.tap
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open.Load() {
		t.kept = append(t.kept[max(0, len(t.kept)+1-tapKeeps):], s)
	}
}
