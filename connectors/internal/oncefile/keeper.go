package oncefile

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/file/textfile"
	"github.com/troupeio/troupe/internal/confine"
)

const setting = "exactly.once"

// Key is the setting with which a sink keeps its offsets beside its file.
func Key() configdef.Key {
	return configdef.Key{Name: setting, Type: configdef.Boolean, Default: false, Importance: configdef.Medium,
		Doc: "Whether each record is written exactly once, even if the worker is killed. The sink then stores " +
			"its offsets in a second file, with the suffix .offsets."}
}

// IsOn reports whether a configuration asks for it.
func IsOn(config map[string]string) bool {
	return strings.EqualFold(strings.TrimSpace(config[setting]), "true")
}

// Keeper keeps the offsets of a sink task beside its file, if the task is to do so.
type Keeper struct {
	on        bool
	connector string
	log       *Log
}

// New reads the configuration. A task that writes dead letters once more keeps no offsets.
func New(tc connectors.SinkTaskContext, config map[string]string) *Keeper {
	return &Keeper{on: IsOn(config) && !connectors.Replaying(tc), connector: config["name"]}
}

// IsOn reports whether it keeps any.
func (k *Keeper) IsOn() bool { return k.on }

// Open is called with each file that the task has opened and locked.
func (k *Keeper) Open(path string, file *os.File, log *slog.Logger) (err error) {
	switch {
	case !k.on:
		return nil
	case k.log != nil:
		return k.log.Follow(file)
	}
	k.log, err = Open(path, file, k.connector, log)
	return err
}

// Fresh returns the records that the file does not have yet.
func (k *Keeper) Fresh(records []data.Record) []data.Record {
	if !k.on {
		return records
	}
	written := func(r data.Record) bool {
		next, ok := k.log.Next(connectors.TopicPartition{Topic: r.OriginalTopic, Partition: r.OriginalPartition})
		return ok && r.OriginalOffset < next
	}
	if !slices.ContainsFunc(records, written) { // as nearly always
		return records
	}
	return slices.DeleteFunc(slices.Clone(records), written)
}

// Append appends the rows of records by the given function, if it keeps offsets with these.
func (k *Keeper) Append(rows []byte, records []data.Record, add func([]byte) error) error {
	if !k.on {
		return add(rows)
	}
	if len(records) == 0 {
		return nil
	}
	next := make(map[connectors.TopicPartition]int64)
	for i := range records {
		next[connectors.TopicPartition{Topic: records[i].OriginalTopic, Partition: records[i].OriginalPartition}] = records[i].OriginalOffset + 1
	}
	return k.log.Append(rows, next, add)
}

// Cut is called when the file was made shorter.
func (k *Keeper) Cut() error {
	if !k.on {
		return nil
	}
	return k.log.save()
}

// Close ends the log, before the file is closed.
func (k *Keeper) Close() error {
	if k.log == nil {
		return nil
	}
	return k.log.Close()
}

// Offsets implements [connectors.OffsetKeeper] for a task that embeds it. The task has the file
// to itself by its lock, so nobody else has to be shut out.
type Offsets struct{ keeper *Keeper }

// Of returns those of a keeper.
func Of(k *Keeper) Offsets { return Offsets{k} }

// KeepsOffsets implements [connectors.OffsetKeeper].
func (o Offsets) KeepsOffsets() bool { return o.keeper != nil && o.keeper.on }

// TakeOffsets implements [connectors.OffsetKeeper].
func (o Offsets) TakeOffsets(_ context.Context, parts []connectors.OpenPartition) (map[connectors.TopicPartition]int64, error) {
	return o.keeper.log.Take(parts)
}

// KeepOffsets implements [connectors.OffsetKeeper].
func (o Offsets) KeepOffsets(_ context.Context, offsets map[connectors.TopicPartition]int64) error {
	return o.keeper.log.Keep(offsets)
}

// Alter sets the offsets that are kept beside the file of a connector, or forgets those that
// are nil; all is false when there are none on this machine.
func Alter(path string, config map[string]string, offsets map[connectors.TopicPartition]*int64) (all bool, err error) {
	return change(path, config, func(o *offset) {
		if to, ok := offsets[o.at()]; ok && to == nil {
			o.Offset = -1
		} else if ok {
			o.Offset = *to
		}
	})
}

// Reset forgets all offsets that are kept beside the file of a connector.
func Reset(path string, config map[string]string) error {
	_, err := change(path, config, func(o *offset) { o.Offset = -1 })
	return err
}

func change(path string, config map[string]string, do func(*offset)) (found bool, err error) {
	if !IsOn(config) {
		return true, nil
	}
	if _, err := os.Stat(path + suffix); err != nil {
		if errors.Is(err, os.ErrNotExist) {
			err = nil
		}
		return false, err
	}
	file, err := confine.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o666)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if !textfile.NewAppender(path, file).Lock() {
		return false, connectors.Retriable(fmt.Errorf("locking %s: a task still writes to it", path))
	}
	l, err := Open(path, file, config["name"], slog.Default())
	if err != nil {
		return false, err
	}
	for i := range l.state.Offsets {
		do(&l.state.Offsets[i])
	}
	return true, l.Close()
}
