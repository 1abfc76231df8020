package engine

import (
	"context"
	"fmt"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/s3/internal/engine/spool"
)

// stageStep is the memory that an encoded file takes before it asks the worker's budget for more.
const stageStep = 512 << 10

// stage receives a file from its container. The file is complete before its upload begins, so that a slow store holds
// no encoder.
type stage struct {
	sender    *sender
	buffer    spool.Buffer
	checked   int64 // the buffer's memory when the budget was last asked
	overdrawn bool  // this stage has set sender.overdrawn
	err       error // of the spill file
}

func (s *stage) encode(ctx context.Context, f File, p *part) error {
	encoders.acquire()
	defer encoders.release()
	err := f.Container.Write(s, p.rows(ctx))
	if err == nil {
		return nil
	}
	if s.err != nil {
		err = s.err
	} else {
		err = fmt.Errorf("encoding the object %q: %w", f.Name, err)
	}
	s.reset()
	return err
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
	s.buffer.Reset()
	if s.overdrawn {
		s.sender.overdrawn.Store(false)
	}
	s.checked, s.overdrawn, s.err = 0, false, nil
}
