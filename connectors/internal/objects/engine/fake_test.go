package engine

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/format"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func part0() connectors.TopicPartition { return connectors.TopicPartition{Topic: "t"} }

// The kinds of a test record. Its key is "<kind><schema><directory>", with one character for the first two.
const (
	good        = 'g'
	unroutable  = 'r'
	unencodable = 'e'
	tombstone   = 't'
	fatal       = 'f'
)

func record(tp connectors.TopicPartition, offset int64, key string) data.Record {
	return data.Record{Topic: tp.Topic, Partition: tp.Partition, Offset: offset, Sink: true,
		OriginalTopic: tp.Topic, OriginalPartition: tp.Partition, OriginalOffset: offset,
		Key: data.OfString(key), Value: data.OfString("")}
}

// testLayout names objects "<directory>/<period of the clock>/<partition>+<offset>". A row is a line with the
// record's offset and value.
type testLayout struct {
	period        int64 // of the wall clock in names; 0: none
	cutDirectory  bool  // cut when the directory changes
	rotationNames bool  // names have the rotation's first offset
	perObject     int   // open another object for a directory after so many rows; 0: never
	overwrite     bool  // names have no offset
	keys          bool
	container     format.Container // nil: plain
}

func (l *testLayout) options(s Store) Options {
	o := Options{Store: s, Layout: l, Overwrite: l.overwrite}
	if l.period > 0 {
		o.ClockPeriod = func(clock int64) int64 { return clock / l.period }
	}
	return o
}

func (l *testLayout) NewRotation(tp connectors.TopicPartition) Rotation {
	return &testRotation{testLayout: l, tp: tp}
}

type testRotation struct {
	*testLayout
	tp       connectors.TopicPartition
	previous string
}

var errBad = errors.New("bad record")

func (r *testRotation) Route(rec *data.Record, clock int64) (Route, error) {
	key := rec.Key.Str()
	switch key[0] {
	case unroutable:
		return Route{}, errBad
	case fatal:
		return Route{}, Fatal(errBad)
	case tombstone:
		return Route{Skip: true}, errors.New("tombstone")
	}
	route := Route{Group: key[2:]}
	if r.period > 0 {
		route.Group += "/" + strconv.FormatInt(clock/r.period, 10)
	}
	if r.cutDirectory && route.Group != r.previous {
		route.Cut = ByDirectory
	}
	return route, nil
}

func (r *testRotation) Open(rec *data.Record, route Route) (Object, error) {
	return &testObject{testRotation: r, group: route.Group, schema: rec.Key.Str()[1]}, nil
}

type testObject struct {
	*testRotation
	group  string
	schema byte
	rows   int
}

func (o *testObject) Fit(rec *data.Record) (Fit, error) {
	switch {
	case rec.Key.Str()[1] != o.schema:
		return NextRotation, nil
	case o.perObject > 0 && o.rows >= o.perObject:
		return NextObject, nil
	}
	return Fits, nil
}

func (o *testObject) Encode(rec *data.Record, rows *Rows) error {
	if o.keys {
		rows[Keys] = append(strconv.AppendInt(rows[Keys], rec.OriginalOffset, 10), '\n')
	}
	if rec.Key.Str()[0] == unencodable {
		return errBad
	}
	rows[Values] = strconv.AppendInt(rows[Values], rec.OriginalOffset, 10)
	rows[Values] = append(append(rows[Values], rec.Value.Str()...), '\n')
	o.previous = o.group
	o.rows++
	return nil
}

const keysSuffix = ".keys"

func (o *testObject) Files(n Naming) (files Files) {
	name := fmt.Sprintf("%s/%d+", o.group, o.tp.Partition)
	switch {
	case o.rotationNames:
		name += strconv.FormatInt(n.RotationFirst, 10)
	case !o.overwrite:
		name += strconv.FormatInt(n.First, 10)
	}
	container := o.container
	if container == nil {
		container = format.Plain{}
	}
	files[Values] = File{name + n.Suffix, container}
	if o.keys {
		files[Keys] = File{name + n.Suffix + keysSuffix, container}
	}
	return files
}

// offsetsIn returns the offsets in the body of an object whose records have no values.
func offsetsIn(body string) (offsets []int64) {
	for line := range strings.FieldsSeq(body) {
		offset, _ := strconv.ParseInt(line, 10, 64)
		offsets = append(offsets, offset)
	}
	return offsets
}
