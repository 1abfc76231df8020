package engine

import (
	"context"
	"fmt"
	"hash/crc32"
	"math"
	"sync"

	"github.com/troupeio/troupe/connectors/internal/format"
	"github.com/troupeio/troupe/connectors/internal/spool"
)

// runSize is the size from which a run of rows ends.
const runSize = 64 << 10

// run is a number of whole rows that a container receives in one call.
type run struct{ size, rows int }

// part holds the rows of one file.
type part struct {
	buffer spool.Buffer
	runs   []run
	last   run // follows runs
}

// count adds a row of the given size to the last run.
func (p *part) count(size int) {
	if p.last.size >= runSize {
		p.runs, p.last = append(p.runs, p.last), run{}
	}
	p.last.size += size
	p.last.rows++
}

func (p *part) allRuns() []run { return append(p.runs, p.last) }

func (p *part) reset() {
	p.buffer.Reset()
	p.runs, p.last = nil, run{}
}

var runBuffers = sync.Pool{New: func() any { return new([2 * runSize]byte) }}

// rows returns the part's rows. Reading them fails when ctx ends.
func (p *part) rows(ctx context.Context) format.Rows {
	return func(each func(chunk []byte, count int) error) error {
		pooled := runBuffers.Get().(*[2 * runSize]byte)
		defer runBuffers.Put(pooled)
		scratch := pooled[:]
		var at int64
		for _, r := range p.allRuns() {
			if r.size > len(scratch) {
				scratch = make([]byte, r.size)
			}
			if err := ctx.Err(); err != nil {
				return err
			}
			if _, err := p.buffer.ReadAt(scratch[:r.size], at); err != nil {
				return err
			}
			if err := each(scratch[:r.size], r.rows); err != nil {
				return err
			}
			at += int64(r.size)
		}
		return nil
	}
}

// checksum returns the CRC-32 of the rows. The encoded file cannot be compared, because Avro's markers are random.
func (p *part) checksum(ctx context.Context) (string, error) {
	var sum uint32
	err := p.rows(ctx)(func(chunk []byte, _ int) error {
		sum = crc32.Update(sum, crc32.IEEETable, chunk)
		return nil
	})
	return fmt.Sprintf("%08x", sum), err
}

// objectOverhead estimates the memory of an object without its rows, including the layout's state.
const objectOverhead = 1 << 10

// object is an open or sealed object with its keys and headers. The task's goroutine owns it until the cut. After the
// cut only parts changes.
type object struct {
	layout      Object // nil after the cut
	group       string
	suffix      string
	first, last int64 // the offset in the name, and the offset of the last row
	limit       int64 // in a rebuild, the offset at which the group's next object begins
	records     int64
	size        int64 // of the rows

	files Files
	tags  []Tag
	// partial is set in a rebuild if Kafka has deleted the first records. A stored object is then the better copy.
	partial bool
	batch   *batch // set when the object is ready for its upload

	mu    sync.Mutex // guards parts after the cut; an upload holds it throughout
	parts [3]part
}

func newObject(layout Object, group, suffix string, s *spool.Spool) *object {
	o := &object{layout: layout, group: group, suffix: suffix, limit: math.MaxInt64}
	for i := range o.parts {
		o.parts[i].buffer = s.Buffer()
	}
	return o
}

// add appends a record's rows and returns their size.
func (o *object) add(rows *Rows) (size int64) {
	for i := range rows {
		p, row := &o.parts[i], rows[i]
		if p.count(len(row)); len(row) > 0 {
			p.buffer.Append(row)
			size += int64(len(row))
		}
	}
	o.size += size
	o.records++
	return size
}

// clear removes all rows.
func (o *object) clear() {
	for i := range o.parts {
		o.parts[i].reset()
	}
}

func (o *object) memory() (n int64) {
	for i := range o.parts {
		n += o.parts[i].buffer.Memory()
	}
	return n
}

func (o *object) spill() error {
	for i := range o.parts {
		if err := o.parts[i].buffer.Spill(); err != nil {
			return err
		}
	}
	return nil
}

// uploadOrder puts the values last, so that a reader that finds them also finds their keys and headers.
var uploadOrder = [...]int{Keys, Headers, Values}

// name returns the name of the file that is uploaded last.
func (o *object) name() (name string) {
	for _, i := range uploadOrder {
		if o.files[i].Name != "" {
			name = o.files[i].Name
		}
	}
	return name
}
