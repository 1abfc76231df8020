package cdcgolden

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/internal/testrig/golden"
)

func (r *replay) startTask(s *step) []string {
	if differences := r.stopTask(s); len(differences) > 0 {
		return differences
	}
	offset := r.offsetFor(s)
	r.config = maps.Clone(r.config)
	for name, value := range s.Start {
		if delete(r.config, name); value != nil {
			r.config[name] = *value
		}
	}
	r.sorter.parallel = isParallel(r.config)
	r.task = r.start(r.db, r.config, offset)
	return r.poll(s)
}

// stopTask stops the task if it runs. Unless next is nil, it first stores the offset from which that start
// step continues.
func (r *replay) stopTask(next *step) (out []string) {
	if r.task == nil {
		return nil
	}
	// A snapshot of empty tables ends with an offset that has no record.
	for start := time.Now(); !r.unpolled; time.Sleep(5 * time.Millisecond) {
		out = r.drain()
		if len(r.received) > 0 || next == nil || r.task.failure() != nil || time.Since(start) > patience {
			break
		}
	}
	if next != nil && next.FromRecord == nil {
		if e := r.storedEntry(next); e != nil {
			r.task.commit(e)
		}
	}
	if err := r.task.stop(); err != nil {
		out = append(out, "stopping the task: "+err.Error())
	}
	r.log += r.task.tail()
	r.task, r.committing = nil, false
	return out
}

func (r *replay) commit() {
	if e := r.storedEntry(&step{}); e != nil && r.task != nil {
		r.task.commit(e)
	}
}

// storedEntry returns the entry on whose offset a start step builds, or nil.
func (r *replay) storedEntry(s *step) *entry {
	if s.FromRecord != nil {
		n := *s.FromRecord
		if n < 0 {
			n += len(r.recorded)
		}
		for n > 0 && r.numbered[n] == nil { // a window mark or a heartbeat
			n--
		}
		return r.numbered[n]
	}
	// An offset that the step edits is a record's, since Debezium stores no others.
	edits := s.OffsetKeep != nil || s.OffsetAdd != nil || s.OffsetQuery != "" || s.Offset != nil
	for _, e := range slices.Backward(r.received) {
		if e.offset != nil && (e.view != nil || !edits) {
			return e
		}
	}
	return nil
}

// offsetFor returns the offset that the task of a start step finds, or nil.
func (r *replay) offsetFor(s *step) (offset object) {
	const systemID = "troupe_system_id"
	var stored object
	if e := r.storedEntry(s); e != nil {
		stored = e.offset
	}
	switch {
	case s.Offset != nil:
		check(r.t, golden.Decode(s.Offset, &offset))
	case s.OffsetQuery != "":
		rows, err := r.db.run(r.t.Context(), "", s.OffsetQuery)
		check(r.t, err)
		check(r.t, golden.Decode([]byte(str(rows[0][0])), &offset))
	default:
		offset = clone(stored)
	}
	if offset == nil {
		return nil
	}
	if s.OffsetKeep != nil {
		maps.DeleteFunc(offset, func(name string, _ any) bool { return !slices.Contains(s.OffsetKeep, name) })
	}
	maps.Copy(offset, s.OffsetAdd)
	// A recording cannot know this server's identifier.
	if offset[systemID] != nil && stored[systemID] != nil {
		offset[systemID] = stored[systemID]
	}
	return offset
}

// resumeAfterEach starts a task from the offset of each record from this number on. Each must return
// exactly the records that followed, whatever Debezium returned. With restart, a task runs afterwards.
func (r *replay) resumeAfterEach(from int, restart bool) []string {
	if differences := r.stopTask(nil); len(differences) > 0 {
		return differences
	}
	history := r.readHistory()
	counts := func(lane string) bool { return compared(lane) && lane != laneNotifications }
	for n := from; n < len(r.recorded); n++ {
		if r.numbered[n] == nil {
			continue
		}
		var got, want []string
		for _, e := range r.received[slices.Index(r.received, r.numbered[n])+1:] {
			if counts(e.lane) {
				want = append(want, essence(e.view))
			}
		}
		k := r.start(r.db, r.config, r.numbered[n].offset)
		err := k.await(func(e *entry) bool {
			if e.view == nil || !counts(r.sorter.lane(e.view)) {
				return false
			}
			got = append(got, essence(e.view))
			return true
		}, func() bool { return len(got) >= len(want) })
		err = errors.Join(err, k.failure(), k.stop())
		r.writeHistory(history)
		if err != nil || !slices.Equal(got, want) {
			r.log = k.tail()
			return []string{fmt.Sprintf("resumed after record %d from %s (error: %v)\n  got  %s\n  want %s", n,
				golden.Compact(r.numbered[n].offset), err,
				strings.Join(got, "\n       "), strings.Join(want, "\n       "))}
		}
	}
	if restart {
		return r.startTask(&step{})
	}
	return nil
}

func (r *replay) readHistory() []object {
	text, err := os.ReadFile(r.db.history)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	check(r.t, err)
	entries, err := decodeAll(text)
	check(r.t, err)
	return entries
}

// writeHistory replaces the schema history. Without entries it deletes the file.
func (r *replay) writeHistory(entries []object) {
	check(r.t, os.RemoveAll(r.db.history))
	var text []byte
	for _, e := range entries {
		text = append(text, golden.Compact(e)+"\n"...)
	}
	if text != nil {
		check(r.t, os.WriteFile(r.db.history, text, 0o600))
	}
}

// cutHistory keeps only these members of each entry.
func (r *replay) cutHistory(keep []string) {
	var entries []object
	if len(keep) > 0 {
		entries = r.readHistory()
	}
	for _, e := range entries {
		maps.DeleteFunc(e, func(name string, _ any) bool { return !slices.Contains(keep, name) })
	}
	r.writeHistory(entries)
	r.history = min(r.history, len(entries))
}

// compareHistory compares the entries that were added since the last call.
func (r *replay) compareHistory(s *step) (out []string) {
	// A statement may have an entry and no record that the previous step could wait for.
	entries := r.readHistory()
	for start := time.Now(); len(entries) < r.history+len(s.Entries) && time.Since(start) < patience; {
		time.Sleep(20 * time.Millisecond)
		entries = r.readHistory()
	}
	added := entries[min(r.history, len(entries)):]
	r.history = len(entries)
	if len(added) != len(s.Entries) {
		out = []string{fmt.Sprintf("the history has %d new entries, want %d", len(added), len(s.Entries))}
		for _, e := range added {
			out = append(out, "  got  "+brief(e["ddl"]))
		}
		for _, e := range s.Entries {
			out = append(out, "  want "+brief(e["ddl"]))
		}
		return out
	}
	for i := range added {
		want := clone(s.Entries[i])
		delete(added[i], "troupe_effect")
		for _, e := range []object{added[i], want} {
			normalizeTimes(e)
			normalizeDDL(e)
			normalizePosition(members(e["position"]))
		}
		out = append(out, diff(fmt.Sprintf("history entry %d: ", i), added[i], want)...)
	}
	return out[:min(len(out), 40)]
}
