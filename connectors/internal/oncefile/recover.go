package oncefile

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/confine"
)

// recover reads the log, and completes what was to be appended to the file when the sink ended.
//
// Bytes behind the sink's own rows are somebody else's and stay. Only when the machine has
// crashed they may be rows of the sink of which the log did not reach the disk: then they are
// cut off, and kept in a file of the same name with ".torn" behind.
func (l *Log) recover() error {
	side, err := confine.Open(l.path + suffix)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return connectors.Errorf("reading the offsets of %s: %w", l.path, err)
	}
	defer func() { _ = side.Close() }() // it was read
	in := bufio.NewReader(side)
	line, err := in.ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(line, &l.state)
	}
	if err != nil {
		return l.refuse("%s can't be read (%v)", l.path+suffix, err)
	}
	e, rows := nextEntry(in)
	switch same, err := l.isSame(); {
	case err != nil:
		return err
	case !same && e == nil && l.isEmpty():
		l.log.Warn("The file was renamed, removed or emptied while the sink did not run; it goes on in a new one", "file", l.path)
		return nil
	case !same:
		return l.refuse("%s is not as this connector has left it", l.path)
	}
	crashed := l.state.Boot != "" && l.state.Boot != boot()
	end := l.state.Length
	for ; e != nil; e, rows = nextEntry(in) {
		if err := l.complete(e, rows, crashed); err != nil {
			return err
		}
		l.state.Offsets, end = e.Offsets, e.At+int64(e.Size)
	}
	if crashed {
		return l.cut(end)
	}
	return nil
}

// refuse is the error for a file with which only somebody who knows it can go on.
func (l *Log) refuse(format string, args ...any) error {
	return connectors.ConfigError("%s, so it is not certain which records it has. Put back what was there, or remove %s: then the sink continues from the offsets of its consumer group, and some records may come twice",
		fmt.Sprintf(format, args...), l.path+suffix)
}

// isSame reports whether the file has what the state says of it.
func (l *Log) isSame() (bool, error) {
	st, err := l.data.Stat()
	if err != nil || st.Size() < l.state.Length {
		return false, err
	}
	end, err := l.endAt(l.state.Length)
	return end == l.state.End, err
}

func (l *Log) isEmpty() bool {
	st, err := l.data.Stat()
	return err == nil && st.Size() == 0
}

// nextEntry returns nil at the end of the log, or where it was cut short: then its rows were
// not appended yet.
func nextEntry(in *bufio.Reader) (*entry, []byte) {
	line, err := in.ReadBytes('\n')
	e := &entry{}
	if err != nil || json.Unmarshal(line, e) != nil || e.Size < 0 {
		return nil, nil
	}
	var rows bytes.Buffer
	if _, err := io.CopyN(&rows, in, int64(e.Size)); err != nil || sum(rows.Bytes()) != e.Sum {
		return nil, nil
	}
	return e, rows.Bytes()
}

// complete appends what is missing of rows.
func (l *Log) complete(e *entry, rows []byte, crashed bool) error {
	have := make([]byte, len(rows))
	n, err := l.data.ReadAt(have, e.At)
	if err != nil && !errors.Is(err, io.EOF) {
		return connectors.Errorf("reading %s: %w", l.path, err)
	}
	own := 0
	for own < n && have[own] == rows[own] {
		own++
	}
	switch {
	case own == len(rows):
		return nil
	case own < n && !crashed:
		return l.refuse("%s was changed at byte %d, where this connector was writing when it ended", l.path, e.At+int64(own))
	case own < n:
		if err := l.cut(e.At + int64(own)); err != nil {
			return err
		}
	}
	if _, err := l.data.Write(rows[own:]); err != nil {
		return connectors.Errorf("completing the last rows of %s: %w", l.path, err)
	}
	return nil
}

// cut takes off what stands behind a place of the file, and keeps it beside.
func (l *Log) cut(at int64) error {
	st, err := l.data.Stat()
	if err != nil || st.Size() <= at {
		return err
	}
	rest := make([]byte, st.Size()-at)
	if _, err := l.data.ReadAt(rest, at); err != nil {
		return connectors.Errorf("reading %s: %w", l.path, err)
	}
	if err := KeepTorn(l.path+".torn", rest); err != nil {
		return connectors.Errorf("keeping the end of %s, which the machine's crash has left: %w", l.path, err)
	}
	if err := l.data.Truncate(at); err != nil {
		return connectors.Errorf("cutting off the end of %s, which the machine's crash has left: %w", l.path, err)
	}
	l.log.Warn("The machine has crashed while the sink was writing; what its log does not know was cut off and kept beside the file",
		"file", l.path, "position", at, "bytes", len(rest), "kept_in", l.path+".torn")
	return nil
}

// KeepTorn appends bytes that are to be cut off a file to another one, and makes sure that
// they are there.
func KeepTorn(path string, torn []byte) error {
	f, err := confine.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o666)
	if err != nil {
		return err
	}
	if _, err = f.Write(append(torn[:len(torn):len(torn)], '\n')); err == nil {
		err = f.Sync()
	}
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return err
}

// boot names the start of the system that this process runs on; "" where there is no such name.
func boot() string {
	b, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return string(bytes.TrimSpace(b))
}
