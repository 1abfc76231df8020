package cluster

import (
	"encoding/json"
	"strings"
	"time"
)

// Letters is a page of a connector's dead letters, the newest first.
type Letters struct {
	Name    string   `json:"name"`
	Topic   string   `json:"topic"`
	Letters []Letter `json:"letters"`
	Next    *string  `json:"next"` // asks for older ones; nil: there are none
	// End marks the end of the queue at the time of this page; see [DiscardRequest].
	End string `json:"end"`
}

// Letter is a record that a connector could not take.
type Letter struct {
	ID        string     `json:"id"`
	Tries     int        `json:"tries"`
	Replayed  bool       `json:"replayed"`
	Discarded bool       `json:"discarded"`
	At        *time.Time `json:"failed_at"` // nil: it isn't known
	Partition int32      `json:"partition"` // in the queue
	Offset    int64      `json:"offset"`

	Task      *int          `json:"task"` // nil: it isn't known
	Record    *LetterRecord `json:"record"`
	Stage     string        `json:"stage"`
	Class     string        `json:"class"`
	Exception string        `json:"exception"`
	Message   string        `json:"message"`

	Key   *string `json:"key"`
	Value *string `json:"value"`
	Bytes int     `json:"value_bytes"`
}

// LetterRecord is where a record was: that of a sink in Kafka, that of a source in the system that it
// reads.
type LetterRecord struct {
	Topic     string     `json:"topic"`
	Partition *int32     `json:"partition"` // nil: a source leaves it to the producer
	Offset    *int64     `json:"offset"`    // nil: it is a source's
	Timestamp *time.Time `json:"timestamp"` // nil: it has none

	SourcePartition json.RawMessage `json:"source_partition,omitempty"`
	SourceOffset    json.RawMessage `json:"source_offset,omitempty"`
}

// LetterQuery chooses dead letters.
type LetterQuery struct {
	Limit  int
	Before string // Next of the page before; "": the newest
	Task   *int   // nil: of all
	Stage  string // "": all
	All    bool   // also those that were replayed or discarded
}

// ReplayRequest chooses dead letters to be sent through their connector's pipeline again.
type ReplayRequest struct {
	Letters []string `json:"letters"` // their ids; nil: see All
	All     bool     `json:"all"`
	Next    *string  `json:"next"` // that of the answer before; nil: the first request
}

// ReplayAnswer is what came of them.
type ReplayAnswer struct {
	Replayed int `json:"replayed"`
	Written  int `json:"written"`
	Failed   int `json:"failed"`   // again: they are new letters
	Filtered int `json:"filtered"` // by a transform
	Unknown  int `json:"unknown"`  // not replayed: no header tells their topic, or whose they are
	// Next asks for the rest, for which this request had no time; nil: all is done.
	Next *string `json:"next"`
}

// DiscardRequest chooses dead-letter records that will never be replayed.
type DiscardRequest struct {
	Letters []string `json:"letters"` // their ids; nil: see All
	All     bool     `json:"all"`
	// End is the [Letters.End] of a listing. Records that arrived later are kept. All requires it.
	End  string  `json:"end"`
	Next *string `json:"next"` // from the previous response; nil in the first request
}

// DiscardResult is the result of a [DiscardRequest].
type DiscardResult struct {
	Discarded int64 `json:"discarded"`
	// Next continues a request that ran out of time. It is nil when the request is complete.
	Next *string `json:"next"`
}

// letterOwnerSuffix makes a name that no connector can have.
const letterOwnerSuffix = "\tdead letters"

// LetterOwner returns the name under which the offset store records which of a connector's dead letters were
// replayed or discarded, and the results of troupe verify.
func LetterOwner(connector string) string { return connector + letterOwnerSuffix }

// IsLetterOwner reports whether a name in the offset store comes from [LetterOwner].
func IsLetterOwner(name string) bool { return strings.HasSuffix(name, letterOwnerSuffix) }
