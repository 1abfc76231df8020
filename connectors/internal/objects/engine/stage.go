package engine

import (
	"cmp"
	"context"
	"fmt"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/format"
	"github.com/troupeio/troupe/connectors/internal/spool"
)

// stageStep is the memory that an encoded file takes before it asks the worker's budget for more.
const stageStep = 512 << 10

// stage prepares a file for its upload. The file is complete before the upload begins, so that a slow store holds no
// encoder.
type stage struct {
	sender    *sender
	file      spool.Chain  // ranges of buffer and of the part's rows
	buffer    spool.Buffer // the encoded file, or only its frames
	checked   int64        // the buffer's memory when the budget was last asked
	overdrawn bool         // this stage has set sender.overdrawn
	err       error        // of the spill file
}

// prepare sets s.file. Rows that the container leaves unchanged are not copied. After an error p is unchanged.
func (s *stage) prepare(ctx context.Context, f File, p *part) (err error) {
	if f.Container == (format.Plain{}) {
		s.file.Add(&p.buffer, 0, p.buffer.Size())
	} else if framer, ok := f.Container.(format.Framer); ok {
		err = s.frame(framer, p)
	} else {
		err = s.encode(ctx, f, p)
	}
	if err != nil {
		s.reset()
	}
	return err
}

// frame alternates between frames and runs of rows.
func (s *stage) frame(framer format.Framer, p *part) error {
	var frame []byte
	var at int64
	for i, r := range append(p.allRuns(), run{}) { // the empty run gets the frame that ends the file
		frame = framer.AppendFrame(frame[:0], i == 0, r.size, r.rows)
		s.file.Add(&s.buffer, s.buffer.Size(), int64(len(frame)))
		if _, err := s.Write(frame); err != nil {
			return err
		}
		s.file.Add(&p.buffer, at, int64(r.size))
		at += int64(r.size)
	}
	return nil
}

// encode writes the whole file to the buffer, and frees the rows.
func (s *stage) encode(ctx context.Context, f File, p *part) error {
	encoders.acquire()
	defer encoders.release()
	if err := f.Container.Write(s, p.rows(ctx)); err != nil {
		return cmp.Or(s.err, fmt.Errorf("encoding the object %q: %w", f.Name, err))
	}
	p.reset()
	s.file.Add(&s.buffer, 0, s.buffer.Size())
	return nil
}

// Write implements [io.Writer].
func (s *stage) Write(p []byte) (int, error) {
	s.buffer.Append(p)
	if s.overdrawn || s.buffer.Memory() < s.checked+stageStep {
		return len(p), nil
	}
	tc := s.sender.tc
	if s.sender.metrics.reserve(tc) > 0 {
		switch err := s.buffer.Spill(); {
		case err == nil:
		case !connectors.IsDiskFull(err):
			s.err = spillError(tc, err)
		case s.sender.overdrawn.CompareAndSwap(false, true):
			s.overdrawn = true
		default:
			s.err = connectors.Retriable(spillError(tc, err))
		}
	}
	s.checked = s.buffer.Memory()
	return len(p), s.err
}

func (s *stage) reset() {
	s.file = spool.Chain{}
	s.buffer.Reset()
	if s.overdrawn {
		s.sender.overdrawn.Store(false)
	}
	s.checked, s.overdrawn, s.err = 0, false, nil
}
