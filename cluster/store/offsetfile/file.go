// Package offsetfile reads and writes the file in which a standalone worker
// keeps source offsets, offset.storage.file.filename, in Kafka Connect's format: a
// HashMap<byte[], byte[]> in Java's serialisation.
package offsetfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/troupeio/troupe/internal/atomicfile"
)

// Entry is one offset: the bytes that would be a record's key and value in the
// offsets topic. nil is null.
type Entry struct {
	Key, Value []byte
}

// Read returns the entries of the file at path in the order of the file. A file
// that is missing or empty has none.
//
// Errors name the file; a [*CorruptError] among them says where in it. Kafka
// Connect takes a file that is cut off for an empty one, and so starts all
// sources anew without a word; here it is corrupt.
func Read(path string) ([]Entry, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading offsets: %w", err)
	}
	entries, err := Decode(text)
	if err != nil {
		return nil, fmt.Errorf("reading offsets: %s: %w", path, err)
	}
	return entries, nil
}

// Write replaces the file at path by one with the entries. After a crash it has
// either its old content or the new. A link at path stays, what it leads to is
// replaced. A file that is there keeps its permissions.
//
// The file path + ".tmp" is used on the way, so one process may write at a time.
func Write(path string, entries []Entry) error {
	if err := atomicfile.Update(path, Encode(entries), 0o666); err != nil {
		return fmt.Errorf("writing offsets: %w", err)
	}
	return nil
}
