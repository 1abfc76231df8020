package verify

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/rowcheck"
)

// sampleRows is the number of rows whose forms are compared.
const sampleRows = 200

// findUnstable makes a table ignore the columns that hold a record's time, offset or operation. It finds them by
// sending rows in both forms, with a pause between them.
func (s *Sink) findUnstable(ctx context.Context, t *table, rows []rowcheck.SourceRow, pause time.Duration) error {
	if rows = rows[:min(len(rows), sampleRows)]; len(rows) == 0 {
		return nil
	}
	first, err := s.shapes(ctx, t, rows, asSnapshot)
	if err != nil {
		return err
	}
	if t.source.Stages.transforms() || s.Stages.transforms() { // only a transform reads the clock
		retry.Sleep(ctx, pause)
	}
	second, err := s.shapes(ctx, t, rows, asUpdate)
	if err != nil {
		return err
	}
	const cause = "depends on a record's time, offset or operation"
	for i, a := range first {
		switch b := second[i]; {
		case (a.Target == "") != (b.Target == ""):
			return rowcheck.Refuse("whether a row reaches the sink %s", cause)
		case a.Target != b.Target:
			return rowcheck.Refuse("its target %s", cause)
		case a.Key != b.Key:
			return rowcheck.Refuse("the key in its target %s", cause)
		default:
			t.ignore = include(include(t.ignore, unequalColumns(a, b)...), unequalColumns(b, a)...)
		}
	}
	return nil
}

func (s *Sink) shapes(ctx context.Context, t *table, rows []rowcheck.SourceRow, f form) ([]rowcheck.Shape, error) {
	b, err := s.deliver(ctx, t.source, f.of(rows), f)
	out := make([]rowcheck.Shape, len(rows))
	for i := 0; i < len(out) && err == nil; i++ {
		if b.States[i] == pipeline.Live {
			out[i], err = s.Checker.Shape(ctx, b.Records[i])
		}
	}
	return out, err
}

// unequalColumns returns the columns of a that have another value in b.
func unequalColumns(a, b rowcheck.Shape) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a.Columns)), func(name string) bool {
		x, y := a.Columns[name], b.Columns[name]
		return x.Equal(y) || isRounded(x, y) || isRounded(y, x)
	})
}

// isRounded reports whether short is exact with six digits, as a MySQL snapshot returns a FLOAT. Such a column is
// stable, because the copy has one of the two values.
func isRounded(short, exact data.Value) bool {
	if k := short.Kind(); k != exact.Kind() || k != data.KindFloat32 && k != data.KindFloat64 {
		return false
	}
	rounded, err := strconv.ParseFloat(strconv.FormatFloat(exact.Float(), 'g', 6, 32), 32)
	return err == nil && float32(rounded) == float32(short.Float())
}
