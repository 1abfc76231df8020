package verifier

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/redact"
)

// The offset store holds a sink's results under [cluster.LetterOwner], where older releases ignore them:
//
//	{"verify": "run"}      {"config": FINGERPRINT, "result": the last cluster.Verification, without its targets}
//	{"verified": TARGET}   {"config": FINGERPRINT, "result": the last verify.Target}
const (
	runKey    = "verify"
	targetKey = "verified"
)

// fingerprint identifies the settings that decide which rows a sink writes, and where. A result with another
// fingerprint describes another copy.
func fingerprint(config map[string]string) int64 {
	sum := crc32.NewIEEE()
	for _, key := range slices.Sorted(maps.Keys(config)) {
		tuning := key == commonconfig.VerifyInterval || key == commonconfig.TasksMax ||
			slices.Contains([]string{"throttle", "placement", "errors", "tap"}, strings.Split(key, ".")[0])
		if !tuning {
			fmt.Fprintf(sum, "%q%q", key, redact.Value(key, config[key], false))
		}
	}
	return int64(sum.Sum32())
}

// Stored returns a sink's last run with the last result of every target, as far as this node has read them.
func (v *Verifier) Stored(name string) cluster.Verification {
	run := cluster.Verification{Name: name, Report: verify.Report{State: verify.StateNone}}
	entries := v.o.Offsets.Cached(cluster.LetterOwner(name))
	if len(entries) == 0 {
		return run
	}
	var targets []verify.Target
	current := data.OfInt64(fingerprint(v.o.Configs.Snapshot().Config(name)))
	for _, e := range entries {
		config, _ := e.Offset.Get("config")
		result, _ := e.Offset.Get("result")
		var t verify.Target
		switch _, isRun := e.Partition.Get(runKey); {
		case config.String() != current.String() || result.Kind() != data.KindString:
		case isRun:
			_ = json.Unmarshal([]byte(result.Str()), &run) // an unreadable entry counts as no run
		case json.Unmarshal([]byte(result.Str()), &t) == nil:
			targets = append(targets, t)
		}
	}
	run.Targets = targets
	return run
}

// Notes describes a sink's last run for its diagnosis.
func (v *Verifier) Notes(name string) []string {
	run := v.Stored(name)
	if run.Ended.IsZero() {
		return nil
	}
	text := "Verify"
	if len(run.Tables) > 0 {
		text += " of " + strings.Join(run.Tables, ", ")
	}
	text += fmt.Sprintf(" ended %s ago with the result %s", errtext.Roughly(time.Since(run.Ended)), run.State)
	if run.Reason != "" {
		text += ": " + run.Reason
	}
	return []string{text + "."}
}

// entry returns the entry that stores a result, or removes it if result is nil.
func (j *job) entry(key, name string, result any) connectors.PartitionOffset {
	e := connectors.PartitionOffset{Partition: data.NewStringMap(key, data.OfString(name))}
	if result != nil {
		text, _ := json.Marshal(result) // it has only strings, numbers and valid times
		e.Offset = data.NewStringMap("config", data.OfInt64(fingerprint(j.configs.Config(j.name))),
			"result", data.OfString(string(text)))
	}
	return e
}

func (j *job) runEntry(run cluster.Verification) connectors.PartitionOffset {
	run.Targets, run.Rows, run.Error = nil, nil, ""
	return j.entry(runKey, "run", run)
}

// targetEntries returns the entries of the targets with a result. After a whole run it removes the former targets.
func (j *job) targetEntries(run cluster.Verification) (entries []connectors.PartitionOffset) {
	present := map[string]bool{}
	for _, t := range run.Targets {
		if present[t.Name] = true; t.State != verify.StateIncomplete {
			entries = append(entries, j.entry(targetKey, t.Name, t))
		}
	}
	for _, e := range j.v.o.Offsets.Cached(cluster.LetterOwner(j.name)) {
		if name, ok := e.Partition.Get(targetKey); ok && run.LastCompleted.Equal(run.Ended) && !present[name.Str()] {
			entries = append(entries, j.entry(targetKey, name.Str(), nil))
		}
	}
	return entries
}

// store writes entries, and reads them back for [Verifier.Stored]. A failure does not change the run's result.
func (j *job) store(ctx context.Context, entries ...connectors.PartitionOffset) {
	err := j.v.o.Offsets.Put(ctx, cluster.LetterOwner(j.name), entries)
	if err == nil {
		err = j.v.o.Offsets.Refresh(ctx)
	}
	if err != nil && !errors.Is(ctx.Err(), context.Canceled) {
		j.v.o.Log.Warn("Storing the result of verify failed", "connector", j.name, "err", err)
	}
}
