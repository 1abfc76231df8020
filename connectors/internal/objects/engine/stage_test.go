package engine

import (
	"bytes"
	"context"
	"io"
	"testing"

	"github.com/troupeio/troupe/connectors/internal/format/avrofile"
	"github.com/troupeio/troupe/connectors/internal/spool"
)

func TestFramedFileEqualsTheWrittenFile(t *testing.T) {
	container := avrofile.NewContainer(`"bytes"`, avrofile.Null)
	for name, c := range map[string]struct{ rows, size, spillAt int }{
		"one row":        {1, 10, -1},
		"empty rows":     {100_000, 0, -1},
		"whole runs":     {256, runSize / 64, -1},
		"large rows":     {3, 3 * runSize, -1},
		"partly spilled": {5000, 199, 3000},
		"fully spilled":  {5000, 199, 4999},
	} {
		t.Run(name, func(t *testing.T) {
			s := spool.New(func() (spool.File, error) { return new(memoryFile).open("") })
			o := newObject(nil, "", "", s)
			for i := range c.rows {
				if o.add(&Rows{bytes.Repeat([]byte{byte(i)}, c.size)}); i != c.spillAt {
					continue
				}
				if err := o.spill(); err != nil {
					t.Fatal(err)
				}
			}
			var want bytes.Buffer
			if err := container.Write(&want, o.parts[Values].rows(context.Background())); err != nil {
				t.Fatal(err)
			}
			before, staged := s.Memory(), &stage{buffer: s.Buffer()}
			if err := staged.prepare(context.Background(), File{Container: container}, &o.parts[Values]); err != nil {
				t.Fatal(err)
			}
			if added := s.Memory() - before; added <= 0 || added > 1<<10 {
				t.Errorf("the frames take %d bytes of memory", added)
			}
			got, err := io.ReadAll(io.NewSectionReader(&staged.file, 0, staged.file.Size()))
			if err != nil || !bytes.Equal(got, want.Bytes()) {
				t.Errorf("the framed file (%d bytes) is not the written file (%d): %v", len(got), want.Len(), err)
			}
		})
	}
}
