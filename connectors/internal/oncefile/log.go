// Package oncefile has sinks append each record to a file exactly once.
//
// Beside the file lies a log, named as the file with ".offsets" behind. It begins with a state:
// how long the file was, a checksum of its end, and the next offset of each partition. Then
// follow the rows that were appended since, each time before they are. So after a crash it is
// known which bytes of the file are the sink's own, and what was cut short is completed.
//
// With each commit of offsets the file is forced to the disk, and a log with a new state takes
// the place of the old one.
package oncefile

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/confine"
)

const (
	suffix   = ".offsets"
	endBytes = 4 << 10  // of the file that the state has a checksum of
	largest  = 64 << 20 // bytes of rows until there is a new state without a commit
)

// state is the first line of a log.
type state struct {
	Connector string   `json:"connector"`
	Length    int64    `json:"length"`
	End       uint32   `json:"end"` // CRC-32C of the bytes before Length, 4 KiB at most
	Offsets   []offset `json:"offsets"`
	// Boot names the start of the system that the sink runs on, until it is closed.
	Boot string `json:"boot,omitempty"`
}

// offset is the next one of a partition.
type offset struct {
	Topic     string `json:"topic"`
	TopicID   string `json:"topic_id,omitempty"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

func (o offset) at() connectors.TopicPartition {
	return connectors.TopicPartition{Topic: o.Topic, Partition: o.Partition}
}

// entry is a line before rows: where they stand in the file, and the offsets behind them.
type entry struct {
	At      int64    `json:"at"`
	Size    int      `json:"size"`
	Sum     uint32   `json:"sum"` // of the rows
	Offsets []offset `json:"offsets"`
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func sum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// Log is the log of a file that is open. One goroutine uses it at a time.
type Log struct {
	path    string
	data    *os.File
	log     *slog.Logger
	state   state
	side    *os.File
	size    int64 // of side
	changed bool  // since the state was written
	unsaved bool  // the last save failed: side may no longer be the log
}

// Open brings a file to where its log says that it is, and begins a new log. The caller has
// locked the file, and opened it for reading and appending.
func Open(path string, data *os.File, connector string, log *slog.Logger) (*Log, error) {
	l := &Log{path: path, data: data, log: log}
	if st, err := data.Stat(); err != nil || !st.Mode().IsRegular() {
		return nil, errors.Join(connectors.ConfigError("%s is no regular file: no offsets can be kept beside it", path), err)
	}
	if err := l.recover(); err != nil {
		return nil, err
	}
	if l.state.Connector != connector { // whose offsets are none of this one's
		l.state.Connector, l.state.Offsets = connector, nil
	}
	l.state.Boot = boot()
	return l, l.save()
}

// Follow has the log belong to another file, which has the path now. The one before is still open.
func (l *Log) Follow(data *os.File) error {
	if err := l.data.Sync(); err != nil {
		return fmt.Errorf("forcing what had the name %s to the disk: %w", l.path, err)
	}
	l.data = data
	return l.save()
}

// Append appends rows to the file by the given function, once the log has them with the
// offsets behind their records.
func (l *Log) Append(rows []byte, next map[connectors.TopicPartition]int64, add func([]byte) error) error {
	if l.unsaved {
		if err := l.save(); err != nil {
			return err
		}
	}
	end, err := l.data.Seek(0, io.SeekEnd)
	if err != nil {
		return fmt.Errorf("looking for the end of %s: %w", l.path, err)
	}
	offsets := l.with(next)
	line, err := json.Marshal(entry{end, len(rows), sum(rows), offsets})
	if err != nil {
		return err
	}
	before := l.size
	n, err := l.side.Write(append(append(line, '\n'), rows...))
	l.size += int64(n)
	if err != nil {
		err = fmt.Errorf("writing to %s: %w", l.path+suffix, err)
	} else {
		err = add(rows)
	}
	if err != nil {
		// It is not to be completed after a crash: the caller tries again.
		if terr := l.side.Truncate(before); terr != nil {
			return fmt.Errorf("taking back what was written to %s: %w", l.path+suffix, errors.Join(terr, err))
		}
		l.size = before
		return err
	}
	l.state.Offsets, l.changed = offsets, true
	if l.size > largest {
		return l.save()
	}
	return nil
}

// with returns the offsets with others in their place.
func (l *Log) with(next map[connectors.TopicPartition]int64) []offset {
	out := append([]offset(nil), l.state.Offsets...)
	for i := range out {
		if to, ok := next[out[i].at()]; ok {
			out[i].Offset = to
		}
	}
	return out
}

// Next returns the next offset of a partition; ok is false when there is none.
func (l *Log) Next(tp connectors.TopicPartition) (next int64, ok bool) {
	for _, o := range l.state.Offsets {
		if o.at() == tp && o.Offset >= 0 {
			return o.Offset, true
		}
	}
	return 0, false
}

// Take has partitions in the log from now on, and returns the next offsets of those that were
// in it.
func (l *Log) Take(parts []connectors.OpenPartition) (map[connectors.TopicPartition]int64, error) {
	out := make(map[connectors.TopicPartition]int64)
	for _, p := range parts {
		next := offset{p.Topic, p.TopicID, p.Partition, -1}
		rest := l.state.Offsets[:0:0]
		for _, o := range l.state.Offsets {
			switch {
			case o.at() != p.TopicPartition:
				rest = append(rest, o)
			case o.TopicID == p.TopicID:
				next = o
			}
		}
		l.state.Offsets = append(rest, next)
		if next.Offset >= 0 {
			out[p.TopicPartition] = next.Offset
		}
	}
	return out, l.save()
}

// Keep forces the file to the disk, and writes its state with these offsets.
func (l *Log) Keep(next map[connectors.TopicPartition]int64) error {
	for tp, to := range next {
		if at, ok := l.Next(tp); !ok || to > at {
			l.state.Offsets, l.changed = l.with(map[connectors.TopicPartition]int64{tp: to}), true
		}
	}
	if !l.changed {
		return nil
	}
	return l.save()
}

// save puts a log with the present state in the place of the old one.
func (l *Log) save() error {
	err := l.write()
	if l.unsaved = err != nil; l.unsaved {
		return fmt.Errorf("keeping the offsets of %s: %w", l.path, err)
	}
	return nil
}

func (l *Log) write() error {
	if err := l.data.Sync(); err != nil {
		return err
	}
	var err error
	if l.state.Length, err = l.data.Seek(0, io.SeekEnd); err != nil {
		return err
	}
	if l.state.End, err = l.endAt(l.state.Length); err != nil {
		return err
	}
	line, err := json.Marshal(l.state)
	if err != nil {
		return err
	}
	name := l.path + suffix
	if err := replace(name, append(line, '\n')); err != nil {
		return err
	}
	next, err := confine.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	if l.side != nil {
		_ = l.side.Close() // it has no name any more
	}
	l.side, l.size, l.changed = next, int64(len(line))+1, false
	return nil
}

// replace puts a file with this content under a name, as a whole.
func replace(name string, content []byte) error {
	next, err := confine.OpenFile(name+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o666)
	if err != nil {
		return err
	}
	_, err = next.Write(content)
	if err == nil {
		err = next.Sync()
	}
	if err := errors.Join(err, next.Close()); err != nil {
		return err
	}
	if err := confine.Rename(filepath.Dir(name), filepath.Base(name)+".new", filepath.Base(name)); err != nil {
		return err
	}
	return syncDir(filepath.Dir(name))
}

// endAt is the checksum of what stands before a place of the file.
func (l *Log) endAt(length int64) (uint32, error) {
	b := make([]byte, min(length, endBytes))
	if _, err := l.data.ReadAt(b, length-int64(len(b))); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	return sum(b), nil
}

// Close ends the log. What is appended to the file afterwards is not the sink's.
func (l *Log) Close() error {
	l.state.Boot = ""
	err := l.save()
	if l.side != nil {
		err = errors.Join(err, l.side.Close())
	}
	return err
}
