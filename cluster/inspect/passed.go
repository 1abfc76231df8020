package inspect

import (
	"context"
	"slices"
	"time"

	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/cluster/diagnose"
)

// How often the stored accounts are read while the tasks drop every record: before and after they have shown that the
// present transforms pass some.
const (
	passedRetry   = 5 * time.Second
	passedRefresh = time.Minute
)

// readPassed starts to read the stored accounts of a connector whose tasks have dropped every record, if that is due.
// The result is closed when they are read, and may be nil.
func (in *Inspector) readPassed(f *diagnose.Facts) <-chan struct{} {
	if !f.DropsAll() {
		return nil
	}
	name, filter := f.Name, stats.FilterOf(f.Config)
	return in.passed.refresh(name,
		func(last []uint32, age time.Duration) bool {
			return age >= passedRefresh || age >= passedRetry && !slices.Contains(last, filter)
		},
		func(ctx context.Context, _ []uint32) (filters []uint32, err error) {
			partitions, err := in.Audit(ctx, name)
			for _, p := range partitions {
				if a := p.Account; a != nil && a.Passed != 0 && !slices.Contains(filters, a.Passed) {
					filters = append(filters, a.Passed)
				}
			}
			return filters, err
		})
}

// hasPassed reports whether the stored accounts show that the connector's present transforms have passed a record.
func (in *Inspector) hasPassed(f *diagnose.Facts) bool {
	filters, _, _ := in.passed.get(f.Name)
	return len(filters) > 0 && slices.Contains(filters, stats.FilterOf(f.Config))
}
