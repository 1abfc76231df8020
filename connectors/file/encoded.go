package file

import (
	"os"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/file/textfile"
	"github.com/troupeio/troupe/connectors/internal/plaintext"
)

// lines is a file as the task reads it: a [textfile.Tail], or text in another encoding.
type lines interface {
	Bytes() []byte
	Pos() int64
	Consume(n int)
	Fill() (int, error)
	Path() string
	AtEnd() bool
	Quiet() bool
	Stale() bool
	Rested(d time.Duration) bool
	Change() textfile.Change
	Reopen() error
	Close() error
}

// encoded is a file with the setting encoding. Its text is whole lines, decoded.
type encoded struct {
	*plaintext.File
	path  string
	opts  plaintext.Options
	most  int // bytes that a line may have
	grown time.Time
}

// openEncoded opens a file at a stored position; 0 if no line ends there.
func (t *SourceTask) openEncoded() (*encoded, error) {
	e := &encoded{path: t.path, most: t.maxLine, opts: plaintext.Options{Encoding: t.encoding, AnyEnd: true}}
	f, other, err := plaintext.Open(t.path, t.start, "", e.opts)
	if err != nil {
		return nil, err
	}
	if e.File = f; t.start == 0 {
		return e, nil
	}
	if st, err := os.Stat(t.path); err == nil && (other || !f.AfterLine() && st.Size() != t.start) {
		t.startOver("No line ends at the stored position, so the file must have been replaced or written over", st)
		return e, e.Reopen()
	}
	return e, nil
}

func (e *encoded) Fill() (int, error) {
	if n := e.Unread(); n > e.most && len(e.Bytes()) == 0 {
		return 0, data.Errorf("reading the line at byte %d of %s: it has more than %d bytes and no end; is it written in %s?", e.Pos(), e.path, e.most, e.Encoding())
	}
	n, err := e.File.Fill()
	if n > 0 {
		e.grown = time.Now()
	}
	return n, err
}

func (e *encoded) Path() string { return e.path }
func (e *encoded) AtEnd() bool  { return true }
func (e *encoded) Stale() bool  { return e.Unread() > 0 && time.Since(e.grown) >= textfile.RestFor }

func (e *encoded) Reopen() error {
	f, _, err := plaintext.Open(e.path, 0, "", e.opts)
	if err != nil {
		return err
	}
	_ = e.File.Close()
	e.File = f
	return nil
}
