package cluster

import (
	"context"
	"time"
)

// Peeker reads topics for people, with the worker's consumer settings. The caller applies the roles.
type Peeker interface {
	// Topics returns the names of all topics, sorted.
	Topics(ctx context.Context) ([]string, error)
	// ConnectorsOf returns the connectors that read or write a topic of the worker's Kafka cluster.
	ConnectorsOf(ctx context.Context, topic string) []string
	Records(ctx context.Context, q RecordQuery) (*RecordPage, error)
}

// The default and the largest [RecordQuery.Limit].
const (
	DefaultRecords = 20
	MaxRecords     = 200
)

// RecordQuery selects the committed records of a topic. It has at most one of Offset, Time and Cursor. Without any, it
// selects the newest records.
type RecordQuery struct {
	Topic     string
	Partition *int32 // nil: all
	Offset    *int64 // the first offset in each partition
	Time      *time.Time
	Cursor    string // the Next of a page
	Limit     int
}

// RecordPage has each partition's records in the order of their offsets. Timestamps order the partitions' turns.
type RecordPage struct {
	Records    []Record         `json:"records"`
	Partitions []PartitionRange `json:"partitions"`
	Next       string           `json:"next"` // the cursor of the following records
	More       bool             `json:"more"` // a selected partition has offsets after Next
	// Partial reports whether a limit of time or bytes ended the search for the page's records.
	Partial bool `json:"partial"`
	// OpenTransaction reports whether an open transaction hides the newest records of a selected partition.
	OpenTransaction bool `json:"open_transaction"`
}

// PartitionRange is the offsets of a partition from Start up to, but not including, End.
type PartitionRange struct {
	Partition int32 `json:"partition"`
	Start     int64 `json:"start"`
	End       int64 `json:"end"`
}

// Record is a decoded record.
type Record struct {
	Partition      int32          `json:"partition"`
	Offset         int64          `json:"offset"`
	Timestamp      int64          `json:"timestamp"` // Unix milliseconds; -1: none
	Key            RecordPart     `json:"key"`
	Value          RecordPart     `json:"value"`
	Headers        []RecordHeader `json:"headers"`
	OmittedHeaders int            `json:"omitted_headers,omitempty"`
}

// RecordHeader is a header of a [Record].
type RecordHeader struct {
	Name  string     `json:"name"`
	Value RecordPart `json:"value"`
}

// RecordPart is a key, a value or a header's value.
type RecordPart struct {
	// Format is null, text, binary (Text is hexadecimal), or json, avro, protobuf or json_schema (Text is JSON).
	Format    string `json:"format"`
	Text      string `json:"text"`
	Size      int    `json:"size"` // in Kafka, in bytes
	Truncated bool   `json:"truncated,omitempty"`
	Problem   string `json:"problem,omitempty"` // why data that names a schema was not decoded
}
