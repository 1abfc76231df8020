package sink

import (
	"github.com/troupeio/troupe/connectors"
)

// A record is written when the destination has accepted it. The worker learns that in one of three ways:
//
//   - The plugin counts such records itself; see [sinkContext.CountWritten].
//   - The plugin cannot hold records back (see [putLoop.asksPlugin]), so they are written when Put returns.
//   - Otherwise they are written when the plugin reports their offsets as safe.

// CountWritten returns the function with which the plugin counts the records that its destination has accepted. The
// plugin calls CountWritten before its first Put, and the result from any goroutine.
func (c sinkContext) CountWritten() func(records int) {
	c.r.assigned.pluginCounts.Store(true)
	return func(records int) { c.r.Metrics.Accepted.Add(int64(records)) }
}

// countPut counts the records of a successful Put, except for those that the plugin has reported during that call.
func (r *putLoop) countPut(records int) {
	r.Metrics.Sent.Add(int64(records))
	if r.assigned.pluginCounts.Load() || r.asksPlugin() {
		return
	}
	r.assigned.putCounts.Store(true)
	r.Metrics.Accepted.Add(max(int64(records)-r.errant.reported.Load(), 0))
}

// safeAt records that the plugin has finished the records before an offset, and returns their balance. The lock is
// held.
func (s *assignments) safeAt(tp connectors.TopicPartition, k *tally, offset int64) balance {
	sum := s.balanceAt(tp, k, offset)
	// A full tally is summed beyond the safe offset. Each offset in between may have a record that is still buffered.
	written := max(k.unconfirmed-max(sum.UpTo-offset, 0), 0)
	k.unconfirmed -= written
	if !s.pluginCounts.Load() && !s.putCounts.Load() {
		s.common.Metrics.Accepted.Add(written)
	}
	s.common.Metrics.Lag.Safe(tp, offset)
	return sum
}
