package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/notify"
	"github.com/troupeio/troupe/connectors/internal/cdc/signal"
	"github.com/troupeio/troupe/internal/capture"
)

const (
	maxReceipts      = 4  // REST signals whose ids stay in the offset
	maxSignalID      = 64 // bytes of an id that the offset keeps
	maxCheckedTables = 20 // with more tables, a signal is accepted before its tables are opened
)

// handleRow applies a row of the signal table. The change's own offset then includes the signal's effect.
func (s *Runner) handleRow(c *cdc.Change) error {
	column := func(position int, name string) string {
		named := func(column cdc.Column) bool { return strings.EqualFold(column.Name, name) }
		if i := slices.IndexFunc(c.Table.Columns, named); i >= 0 {
			position = i
		}
		if position >= len(c.After) || c.After[position].IsNull() {
			return ""
		}
		if text := c.After[position].Bytes(); text != nil {
			return string(text)
		}
		return c.After[position].String()
	}
	sig := capture.Signal{ID: column(0, "id"), Type: column(1, "type"), Data: []byte(column(2, "data"))}
	if sig.Type == signal.WindowOpen || sig.Type == signal.WindowClose {
		return nil
	}
	return s.applyOrWarn(s.ctx, sig)
}

func (s *Runner) consumeKafka(ctx context.Context, from signal.Bookmark) error {
	return signal.Consume(ctx, s.run.Settings, s.run.Task, from, func(sig capture.Signal, next signal.Bookmark) error {
		return s.run.Emitter.Do(ctx, func() error {
			if err := s.applyOrWarn(ctx, sig); err != nil {
				return err
			}
			s.state.signals.Kafka = &next
			s.publish()
			return s.run.Emitter.Checkpoint(nil)
		})
	})
}

// applyOrWarn applies a signal whose sender does not wait for a response. An outage ends the connection, so that the
// signal is read again.
func (s *Runner) applyOrWarn(ctx context.Context, sig capture.Signal) error {
	_, err := s.apply(ctx, sig)
	if capture.StatusOf(err) == 0 {
		return err
	}
	s.run.Log.Warn("Skipped a signal", "id", sig.ID, "type", sig.Type, "error", err)
	return nil
}

// handleREST applies a signal, and returns once its effect is stored.
func (s *Runner) handleREST(ctx context.Context, sig capture.Signal) (response capture.Response, err error) {
	if s.requests.blocked.Load() {
		return response, capture.Conflict("the connector takes no signals until its blocking snapshot has ended")
	}
	if sig.Type == capture.Settle || sig.Type == capture.Resend {
		return s.barriers.handle(ctx, sig)
	}
	receipt := sig.ID
	if len(receipt) > maxSignalID {
		receipt = fmt.Sprintf("%x", digestOf(receipt))
	}
	var refusal error
	err = s.run.Emitter.Do(ctx, func() error {
		ids := s.state.signals.IDs
		if slices.Contains(ids, receipt) {
			response.Message = "The signal has already been applied."
			return s.run.Emitter.Checkpoint(nil)
		}
		if response, refusal = s.apply(ctx, sig); refusal != nil {
			return nil
		}
		s.state.signals.IDs = append(slices.Clone(ids[max(0, len(ids)+1-maxReceipts):]), receipt)
		s.publish()
		return s.run.Emitter.Checkpoint(nil)
	})
	if connectors.ClassOf(refusal) == connectors.Transient && capture.StatusOf(refusal) != http.StatusBadRequest {
		refusal = capture.Conflict("%v", refusal)
	}
	if err := cmp.Or(err, refusal); err != nil {
		return capture.Response{}, err
	}
	return response, s.run.AwaitStored(ctx, func(offset *data.MapValue) bool {
		return slices.Contains(readReceipts(offset).IDs, receipt)
	})
}

// apply changes the queue. Its error is a refusal that has an HTTP status, an outage, or the end of the connection.
func (s *Runner) apply(ctx context.Context, sig capture.Signal) (response capture.Response, err error) {
	r, err := signal.Parse(sig)
	if err != nil {
		return response, capture.Refuse("%v", err)
	}
	defer s.rouse()
	switch r.Type {
	case capture.LogMessage:
		s.run.Log.Info("Log signal", "id", r.ID, "message", r.Message)
		return capture.Response{Message: "The message was logged."}, nil
	case capture.StopSnapshot:
		return s.requests.stop(&r)
	case capture.PauseSnapshot, capture.ResumeSnapshot:
		return s.requests.pause(r.Type == capture.PauseSnapshot)
	}
	if response, err = s.requests.add(ctx, &r); err != nil || s.overlap != nil || r.Blocking {
		return response, err
	}
	return response, s.requests.incremental.fill(s.ctx)
}

// add queues the tables that an execute-snapshot signal selects.
func (r requests) add(ctx context.Context, request *signal.Request) (capture.Response, error) {
	jobs, refused, err := r.resolve(ctx, request)
	if err != nil {
		return capture.Response{}, err
	}
	// A table that a survey found only after its snapshot would count as incomplete.
	if c := r.coverage; c.surveyor != nil {
		if err := c.survey(ctx); err != nil {
			return capture.Response{}, refusalOf(ctx, err)
		}
		c.update()
	}
	q, kind := r.state.queue, capture.Incremental
	list := &q.Jobs
	if request.Blocking {
		list, kind = &q.Blocking, capture.Blocking
	}
	// A signal is read again if the task stopped between its effect and its own offset.
	queued := make(map[job]bool, len(*list))
	for _, j := range *list {
		queued[j] = true
	}
	response := capture.Response{Message: "The " + kind + " snapshot is queued."}
	for _, j := range jobs {
		response.Tables = append(response.Tables, j.Table)
	}
	if jobs = without(jobs, func(j job) bool { return queued[j] }); len(jobs) == 0 {
		return response, nil
	}
	if *list = slices.Concat(*list, jobs); !q.fits() {
		return capture.Response{}, capture.Refuse("the list of requested tables and their filters is too long for an " +
			"offset: request fewer tables at a time")
	}
	for _, problem := range refused {
		r.skip(problem.table.String(), problem.err)
		response.Message += fmt.Sprintf(" Skipped %s: %v.", problem.table, problem.err)
	}
	if q.Paused && !request.Blocking {
		response.Message += " Incremental snapshots are paused."
	}
	r.state.queue = q
	r.publish()
	if request.Blocking {
		newReport(r.run, capture.Blocking, r.known(q.Blocking), 0)
		return response, nil
	}
	return response, r.announce(request.ID, jobs)
}

// announce reports incremental jobs that have been queued.
func (r requests) announce(signalID string, jobs []job) error {
	r.run.Log.Info("Queued an incremental snapshot", "signal", signalID, "tables", len(jobs))
	if n := r.incremental; n.report != nil {
		n.report.expect(r.known(r.state.queue.Jobs))
	} else {
		n.reporter()
	}
	for _, kind := range []string{notify.Started, notify.Resolved} {
		if err := r.notifier.Send(signalID, notify.Incremental, kind, "data_collections", jobNames(jobs)); err != nil {
			return err
		}
	}
	return nil
}

// resolve returns a job for each table that the request selects and that can be read, and the other tables' problems.
func (r requests) resolve(ctx context.Context, request *signal.Request) (jobs []job, refused []*readError, err error) {
	captured, err := r.list(ctx)
	if err != nil {
		return nil, nil, refusalOf(ctx, err)
	}
	ranks := map[cdc.TableID]int{}
	captured = slices.DeleteFunc(captured, func(t Table) bool {
		ranks[t.ID] = request.Tables.Index(t.ID.String())
		return ranks[t.ID] < 0
	})
	if len(captured) == 0 {
		return nil, nil, capture.Refuse("no captured table matches %.200q", strings.Join(request.Tables.Texts, ","))
	}
	slices.SortStableFunc(captured, func(a, b Table) int { return cmp.Compare(ranks[a.ID], ranks[b.ID]) })
	for _, t := range captured {
		name := t.ID.String()
		j := job{Table: name, Filter: request.Filter(name), Surrogate: request.SurrogateKey, Signal: request.ID}
		if len(captured) <= maxCheckedTables {
			if err := r.check(ctx, t.ID, j, request.Blocking); err != nil {
				refused = append(refused, &readError{t.ID, err})
				continue
			}
		}
		jobs = append(jobs, j)
	}
	if len(jobs) == 0 {
		return nil, nil, refusalOf(ctx, refused[0])
	}
	return jobs, refused, nil
}

// refusalOf turns an error into a refusal unless a later attempt could succeed.
func refusalOf(ctx context.Context, err error) error {
	if ctx.Err() != nil || connectors.ClassOf(err) == connectors.Transient {
		return err
	}
	return capture.Refuse("%v", err)
}

// check returns the reason why a job can never succeed, if opening its table shows one.
func (r requests) check(ctx context.Context, id cdc.TableID, j job, blocking bool) error {
	selection := Selection{Condition: j.Filter, KeyColumn: j.Surrogate}
	if blocking {
		selection = blockingSelection(j.Filter)
	}
	scan, err := r.openOutsideView(ctx, id, selection)
	if err != nil {
		r.disconnect()
		if connectors.ClassOf(err) == connectors.Transient {
			return nil
		}
		return err
	}
	if !blocking && scan.Order().Signature == "" {
		return errNoKey
	}
	return nil
}

// stop removes the selected tables from the queue, or all tables. A chunk that has been read is still sent.
func (r requests) stop(request *signal.Request) (capture.Response, error) {
	q, n := &r.state.queue, r.incremental
	response := capture.Response{Message: "The snapshot is stopped."}
	selected := func(j job) bool {
		return len(request.Tables.Texts) == 0 || request.Tables.Index(j.Table) >= 0 ||
			request.Tables.Index(signal.Unquote(j.Table)) >= 0
	}
	for _, j := range slices.Concat(q.Jobs, q.Blocking) {
		if selected(j) {
			response.Tables = append(response.Tables, j.Table)
		}
	}
	if len(response.Tables) == 0 {
		return capture.Response{}, capture.Conflict("no snapshot of the selected tables is running or queued")
	}
	stopped := without(q.Jobs, func(j job) bool { return !selected(j) })
	if len(q.Jobs) > 0 && selected(q.Jobs[0]) {
		q.Table, n.rows = tableCursor{}, n.maxRows
		if n.chunk != nil {
			n.chunk.detached = true
		}
		n.reporter().status.Current = nil
	}
	q.Jobs = without(q.Jobs, selected)
	r.removeBlocking(selected)
	q.Paused = q.Paused && len(q.Jobs) > 0
	r.publish()
	r.succeeded()
	r.run.Log.Info("Stopped a snapshot", "signal", request.ID, "tables", len(response.Tables))
	switch {
	case len(stopped) == 0:
		return response, nil
	case len(q.Jobs) == 0:
		n.finish(false)
	default:
		n.reporter().expect(r.known(q.Jobs))
	}
	return response, r.notifier.Send(stopped[0].Signal, notify.Incremental, notify.Aborted,
		"data_collections", jobNames(stopped))
}

// pause pauses or resumes the incremental snapshot. A chunk that has been read is still sent.
func (r requests) pause(paused bool) (capture.Response, error) {
	q := &r.state.queue
	if len(q.Jobs) == 0 {
		return capture.Response{}, capture.Conflict("no incremental snapshot is running")
	}
	kind, response := notify.Resumed, capture.Response{Message: "The incremental snapshot is running."}
	if paused {
		kind, response.Message = notify.Paused, "The incremental snapshot is paused."
	}
	for _, j := range q.Jobs {
		response.Tables = append(response.Tables, j.Table)
	}
	if q.Paused == paused {
		return response, nil
	}
	q.Paused = paused
	r.publish()
	r.incremental.reporter().pause(paused)
	r.run.Log.Info(response.Message)
	return response, r.notifier.Send(q.Jobs[0].Signal, notify.Incremental, kind, "data_collections", jobNames(q.Jobs))
}
