package history

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"time"

	"github.com/troupeio/troupe/internal/atomicfile"
)

// format is the version of the file and of the topic's records.
const format = 1

// File is the [Storage] of a standalone worker: the path of a JSON file that only its owner can read.
type File string

type fileContent struct {
	Format     int       `json:"format"`
	Connectors Revisions `json:"connectors"`
}

// Interval implements [Storage]. It is short, because a standalone worker has no other copy of a change.
func (File) Interval() time.Duration { return 20 * time.Millisecond }

// Update implements [Storage]. It never overwrites a file that it cannot read.
func (f File) Update(_ context.Context, _ []string, change func(Revisions) Revisions) error {
	content := fileContent{Format: format}
	text, err := os.ReadFile(string(f))
	if err == nil {
		content.Format = 0
		err = json.Unmarshal(text, &content)
	}
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("reading %s: %w", f, err)
	case content.Format != format:
		return fmt.Errorf("%s has the format %d, and this version reads only format %d", f, content.Format, format)
	case content.Connectors == nil:
		content.Connectors = make(Revisions)
	}
	changed := false
	for name, list := range change(content.Connectors) {
		if len(list) > 0 && !reflect.DeepEqual(list, content.Connectors[name]) {
			content.Connectors[name], changed = list, true
		}
	}
	if !changed {
		return nil
	}
	if err := f.replace(content); err != nil {
		return fmt.Errorf("writing %s: %w", f, err)
	}
	return nil
}

// replace writes the file so that a crash leaves either the old or the new content.
func (f File) replace(content fileContent) error {
	text, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return atomicfile.Write(string(f), append(text, '\n'), 0o600)
}
