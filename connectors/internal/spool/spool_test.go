package spool

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"syscall"
	"testing"
)

// limitedFile is a real file on a disk that holds limit bytes.
type limitedFile struct {
	File
	limit, length int64
}

func (f *limitedFile) WriteAt(p []byte, at int64) (int, error) {
	if at+int64(len(p)) > f.limit {
		return 0, syscall.ENOSPC
	}
	f.length = max(f.length, at+int64(len(p)))
	return f.File.WriteAt(p, at)
}

func (f *limitedFile) Truncate(size int64) error {
	f.length = size
	return f.File.Truncate(size)
}

func newSpool(t *testing.T, limit int64) (*Spool, *limitedFile) {
	dir, f := t.TempDir(), &limitedFile{limit: limit}
	s := New(func() (_ File, err error) {
		f.File, err = Unlinked(dir)
		return f, err
	})
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("the spill file remains: %v", left)
		}
	})
	return s, f
}

func TestBuffersKeepTheirBytes(t *testing.T) {
	s, file := newSpool(t, 1<<20)
	source := rand.NewChaCha8([32]byte{1})
	rng := rand.New(source)
	buffers, want := make([]Buffer, 20), make([][]byte, 20)
	for i := range buffers {
		buffers[i] = s.Buffer()
	}
	refused := 0
	for range 5000 {
		i := rng.IntN(len(buffers))
		b := &buffers[i]
		switch n := rng.IntN(20); {
		case n < 10:
			p := make([]byte, rng.IntN(2<<rng.IntN(17)))
			_, _ = source.Read(p)
			b.Append(p)
			want[i] = append(want[i], p...)
		case n < 14:
			if err := b.Spill(); errors.Is(err, syscall.ENOSPC) {
				refused++
			} else if err != nil || b.Memory() != 0 {
				t.Fatalf("after Spill: %v, %d bytes in memory", err, b.Memory())
			}
		case n < 15:
			b.Reset()
			want[i] = nil
		default:
			at := rng.IntN(len(want[i]) + 1)
			got := make([]byte, rng.IntN(200_000))
			n, err := b.ReadAt(got, int64(at))
			if rest := want[i][at:]; !bytes.Equal(got[:n], rest[:min(len(rest), len(got))]) ||
				(n < len(got)) != errors.Is(err, io.EOF) {
				t.Fatalf("reading %d bytes at %d of %d gives %d bytes and %v", len(got), at, len(want[i]), n, err)
			}
		}
	}
	if refused == 0 {
		t.Error("the disk was never full")
	}
	for i := range buffers {
		buffers[i].Reset()
	}
	if s.Memory() != 0 || s.Spilled() != 0 || file.length != 0 {
		t.Errorf("empty buffers hold %d bytes of memory, and %d of a file of %d", s.Memory(), s.Spilled(), file.length)
	}
}

func TestPagesAreReused(t *testing.T) {
	s, _ := newSpool(t, 1<<20)
	old := s.Buffer()
	for range 100 { // the file is never empty, and 30 times its limit passes through it
		b := s.Buffer()
		b.Append(make([]byte, 300<<10))
		if err := b.Spill(); err != nil {
			t.Fatal(err)
		}
		old.Reset()
		old = b
	}
}

func TestMemoryFollowsTheSize(t *testing.T) {
	b := New(nil).Buffer()
	for range 10_000 {
		if b.Append(make([]byte, 100)); b.Memory() > b.Size()*3/2+256 {
			t.Fatalf("%d bytes take %d bytes of memory", b.Size(), b.Memory())
		}
	}
}
