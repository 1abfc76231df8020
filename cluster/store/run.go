package store

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// runHeader is the header of a status record that holds its [Run]. Kafka Connect and earlier versions of Troupe
// write none and ignore it.
const runHeader = "troupe.run"

// Run identifies one start of a connector instance or a task. The zero value means that the start is unknown.
type Run struct {
	// ID changes with each start in a new configuration or assignment, and with each requested restart.
	ID int64
	// Config is the [Snapshot.ConfigOffset] of an instance, or the [Snapshot.TasksOffset] of a task.
	Config int64
}

// Known reports whether r identifies a start.
func (r Run) Known() bool { return r.ID != 0 }

func (r Run) header() kgo.RecordHeader {
	return kgo.RecordHeader{Key: runHeader, Value: fmt.Appendf(nil, "%d@%d", r.ID, r.Config)}
}

// runOf returns the run in a record's header, or the zero value.
func runOf(r *kgo.Record) Run {
	idText, configText, _ := bytes.Cut(headerOf(r.Headers, runHeader), []byte("@"))
	id, idErr := strconv.ParseInt(string(idText), 10, 64)
	config, configErr := strconv.ParseInt(string(configText), 10, 64)
	if idErr != nil || configErr != nil {
		return Run{}
	}
	return Run{ID: id, Config: config}
}
