package diagnose

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

var now = time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)

func ago(d time.Duration) time.Time { return now.Add(-d) }

// change modifies the facts of a healthy sink, or the report of its only task.
type change func(*Facts, *cluster.TaskReport)

func factsWith(changes ...change) Facts {
	up := cluster.InstanceStatus{State: "RUNNING", WorkerID: "w1"}
	f := Facts{Name: "my sink", Kind: "sink", Config: map[string]string{"topics": "in"}, Tasks: 1, Now: now,
		Changed: ago(time.Hour),
		Status:  &cluster.ConnectorStatus{Connector: up, Tasks: []cluster.TaskStatus{{InstanceStatus: up}}},
		Reports: []cluster.TaskReport{{Worker: "w1", State: "RUNNING", Since: new(ago(time.Hour)), Partitions: 1,
			Read: new(int64(0)), LagRecords: new(int64(0))}}}
	report := &f.Reports[0]
	for _, c := range changes {
		c(&f, report)
	}
	return f
}

func config(keyValues ...string) change {
	return func(f *Facts, _ *cluster.TaskReport) { maps.Copy(f.Config, advice.Set("", keyValues...).Settings) }
}

func taskIs(state, trace string) change {
	return func(f *Facts, r *cluster.TaskReport) {
		f.Status.Tasks[0].State, f.Status.Tasks[0].Trace, r.State = state, trace, state
	}
}

func instanceIs(state, trace string) change {
	return func(f *Facts, _ *cluster.TaskReport) {
		f.Status.Connector.State, f.Status.Connector.Trace = state, trace
	}
}

func instanceAdvises(state, text string, cure advice.Cure) change {
	return func(f *Facts, _ *cluster.TaskReport) {
		f.Instance = &cluster.InstanceReport{State: state, Text: text,
			Advice: advice.Advice{Cause: advice.NoMatch, Cures: []advice.Cure{cure}}}
	}
}

// accepted sets the number of records that the sink has received, and how many the destination has accepted.
func accepted(put, written int64) change {
	return func(_ *Facts, r *cluster.TaskReport) { r.Records, r.Written = put, &written }
}

func failure(fail cluster.FailureReport) change {
	if fail.At.IsZero() {
		fail.At = ago(10 * time.Second)
	}
	return func(_ *Facts, r *cluster.TaskReport) { r.Failures = append(r.Failures, fail) }
}

func waits(text string, a advice.Advice) change {
	return func(_ *Facts, r *cluster.TaskReport) {
		r.Waits = []cluster.WaitReport{{Text: text, Since: ago(time.Minute), Advice: a}}
	}
}

func counts(read, filtered, written int64, droppers ...string) change {
	return func(_ *Facts, r *cluster.TaskReport) {
		r.Read, r.Filtered, r.Records, r.FilteredBy = &read, filtered, written, droppers
	}
}

func restarted(d time.Duration) change {
	return func(_ *Facts, r *cluster.TaskReport) { r.NoProgress, r.Since = true, new(ago(d)) }
}

func letters(d DeadLetters) change {
	return func(f *Facts, r *cluster.TaskReport) {
		f.DeadLetters = &d
		config("errors.tolerance", "all", queueTopic, "dead")(f, r)
	}
}

func events(list ...cluster.Event) change {
	return func(f *Facts, _ *cluster.TaskReport) { f.Events = func() []cluster.Event { return list } }
}

func source(f *Facts, r *cluster.TaskReport)      { f.Kind, r.Partitions, r.LagRecords = "source", 0, nil }
func noReport(f *Facts, _ *cluster.TaskReport)    { f.Reports = nil }
func noStatus(f *Facts, _ *cluster.TaskReport)    { f.Status, f.Reports, f.Tasks = nil, nil, 0 }
func noTasks(f *Facts, _ *cluster.TaskReport)     { f.Status.Tasks, f.Reports, f.Tasks = nil, nil, 0 }
func justChanged(f *Facts, _ *cluster.TaskReport) { f.Changed = ago(time.Second) }
func outdated(f *Facts, _ *cluster.TaskReport)    { f.Outdated = true }
func paused(f *Facts, _ *cluster.TaskReport)      { f.Target = connectors.Paused }
func oldNode(_ *Facts, r *cluster.TaskReport)     { r.Read = nil }
func unknownLag(_ *Facts, r *cluster.TaskReport)  { r.LagRecords = nil }
func noPartition(_ *Facts, r *cluster.TaskReport) { r.Partitions, r.LagRecords = 0, nil }

// distrust puts the connector on node n2, whose certificate the leader n1 does not trust.
func distrust(f *Facts, _ *cluster.TaskReport) {
	f.Units = []cluster.UnitView{{Unit: cluster.Unit{Task: instance}, Node: "n2"}, {Node: "n2"}}
	f.Cluster = Cluster{Leader: "n1", Silent: []string{"n2"}, Links: []cluster.BrokenLink{
		{From: "n1", To: "n2", URL: "https://n2", Error: "x509: certificate signed by unknown authority"}}}
}

func TestExplain(t *testing.T) {
	const cast = "org.apache.kafka.connect.transforms.Cast$Value"
	type fr = cluster.FailureReport
	refused := failure(fr{Then: "restarts", Message: "password authentication failed for user x"})
	notJSON := fr{Then: "failed", Stage: "VALUE_CONVERTER", Class: "JsonConverter", Message: "not JSON:"}
	skipped := fr{Then: "skipped", Count: 30, Stage: "VALUE_CONVERTER", Class: "JsonConverter", Message: "not JSON"}
	rejected := fr{Then: "failed", Message: "too long", Advice: advice.Advice{Cause: advice.BadRecord}}
	longAgo, advised := skipped, notJSON
	longAgo.At = ago(2 * time.Hour)
	advised.Advice = advice.Advice{Cause: advice.WrongFormat,
		Cures: []advice.Cure{advice.Set("Set it.", "value.converter", "StringConverter")}}
	failed, login := taskIs("FAILED", "x.Y: from the trace"), config("connection.password", "p")
	for _, tt := range []struct {
		name    string
		changes []change
		want    string // state, health, cause, and the first reason's stage and actions
		summary string // its beginning
		do      string
	}{
		{"an idle sink", nil, "RUNNING RUNNING none", "It runs and is caught up", ""},
		{"a sink that is behind", []change{config("throttle.records.per.second", "12"),
			func(_ *Facts, r *cluster.TaskReport) { r.Rate, r.LagRecords = 12, new(int64(2589)) }},
			"RUNNING RUNNING none", "It runs at 12 records per second, 2,589 records behind. throttle.records", ""},
		{"empty topics", []change{func(_ *Facts, r *cluster.TaskReport) { r.EmptyTopics = true }},
			"RUNNING RUNNING none", "It runs, but its topics have never had a record.", ""},
		{"an unknown lag", []change{unknownLag}, "RUNNING RUNNING none",
			"It runs at 0 records per second. Its lag is unknown.", ""},
		{"an idle source", []change{source}, "RUNNING RUNNING none", "It runs. Its tasks have returned no record", ""},
		{"a source with old records", []change{source,
			func(_ *Facts, r *cluster.TaskReport) { r.NewestSeconds = new(600.0) }},
			"RUNNING RUNNING none", "It runs. Its newest record is 10 minutes old.", ""},
		{"records in flight", []change{source, func(_ *Facts, r *cluster.TaskReport) { r.InFlight = 280 }},
			"RUNNING RUNNING none", "It runs, and Kafka has not acknowledged 280 records", ""},
		{"paused", []change{paused, taskIs("PAUSED", ""), letters(DeadLetters{Count: 1}),
			events(cluster.Event{Task: instance, What: "paused", Cause: store.Cause{User: "alice"}})},
			"PAUSED PAUSED requested  resume", "The connector was paused by alice.", "resume"},

		{"new", []change{noStatus, justChanged}, "UNASSIGNED STARTING starting", "It is starting.", ""},
		{"never started", []change{noStatus}, "UNASSIGNED UNASSIGNED placement  nodes", "No node has started it", ""},
		{"a task without a status", []change{func(f *Facts, _ *cluster.TaskReport) { f.Tasks = 2 }},
			"UNASSIGNED UNASSIGNED placement  nodes", "No node has started it", ""},
		{"a start that hangs", []change{taskIs("UNASSIGNED", ""), justChanged,
			waits("the start of the task has not returned for 10 seconds", advice.Advice{})},
			"UNASSIGNED WAITING slow connector ,logs", "the start of the task", ""},
		{"no node may take it", []change{taskIs("UNASSIGNED", ""), func(f *Facts, _ *cluster.TaskReport) {
			f.Units = []cluster.UnitView{{Reason: "zone=z9 is not met"}}
		}}, "UNASSIGNED UNASSIGNED placement  nodes", "No node runs it: zone=z9 is not met.", ""},
		{"this node has no lease", []change{taskIs("UNASSIGNED", ""), justChanged,
			func(f *Facts, _ *cluster.TaskReport) {
				f.Cluster.Standstill = &cluster.Standstill{Node: "n1", State: "stopped", Since: now, Cause: "b1 is down"}
			}}, "UNASSIGNED UNASSIGNED kafka kafka",
			"node n1 has run no connectors and tasks since 2030-01-02T03:04:05Z: b1 is down.", "brokers"},
		{"another node has no lease", []change{taskIs("UNASSIGNED", "stopped, because x")},
			"UNASSIGNED UNASSIGNED kafka kafka", "It was stopped, because x.", "brokers"},
		{"a requested restart", []change{taskIs("RESTARTING", ""), failure(notJSON)},
			"RESTARTING STARTING starting", "It is restarting on request.", ""},
		{"a requested restart that hangs", []change{taskIs("RESTARTING", ""),
			events(cluster.Event{What: "RESTARTING", At: ago(time.Minute)})},
			"RESTARTING RESTARTING slow  logs", "A requested restart has not finished.", ""},

		{"no tasks yet", []change{noTasks, justChanged}, "WAITING STARTING starting", "It is generating", ""},
		{"no tasks", []change{noTasks}, "WAITING WAITING no_tasks connector logs", "The connector has generated no", ""},
		{"no file matches", []change{noTasks, justChanged,
			instanceIs("RUNNING", "Waiting: no file in /in matches *.csv (setting pattern)\nCorrect pattern."),
			instanceAdvises("RUNNING", "no file in /in matches *.csv", advice.Edit("Correct pattern.", "pattern"))},
			"WAITING WAITING no_match connector edit", "no file in /in matches *.csv", "Correct pattern."},
		{"no file matches on an old node", []change{noTasks,
			instanceIs("RUNNING", "Waiting: no file in /in matches *.csv (setting pattern)\nCorrect pattern.")},
			"WAITING WAITING no_match connector edit,", "no file in /in matches *.csv", "Correct pattern if"},
		{"a failed instance has its cure as data", []change{noTasks, instanceIs("FAILED", "x.Y: none; set a.b=c\nSet a.b=c."),
			instanceAdvises("FAILED", "none", advice.Set("Set a.b=c.", "a.b", "c"))},
			"FAILED FAILED no_match connector set", "none.", "Set a.b=c."},
		{"advice of an earlier state", []change{noTasks, instanceIs("FAILED", "x.Y: disk full"),
			instanceAdvises("RUNNING", "none", advice.Set("Set a.b=c.", "a.b", "c"))},
			"FAILED FAILED other connector restart,logs", "disk full.", ""},
		{"a restarting connector without tasks", []change{noTasks, config("connection.url", "jdbc:x"),
			instanceIs("RESTARTING", "x.Y: connection refused\nRestarting in 2s (a transient failure); POST .../restart")},
			"RESTARTING RESTARTING unreachable connector edit,", "connection refused.", "connection.url"},
		{"tasks that cannot reach the leader", []change{noTasks, distrust},
			"WAITING WAITING node_unreachable  nodes", "node n1 cannot reach node n2 at https://n2: x509", "truststore"},
		{"outdated tasks", []change{outdated}, "RUNNING WAITING no_tasks connector logs", "The tasks still run", ""},
		{"a silent node", []change{noReport, distrust, justChanged},
			"RUNNING UNKNOWN node_unreachable  nodes", "node n1 cannot reach node n2", "truststore"},
		{"no report", []change{noReport}, "RUNNING UNKNOWN node_unreachable  nodes", "No node has reported", ""},
		{"no partition", []change{noPartition}, "RUNNING WAITING consumer_group kafka ,logs", "The consumer group", ""},
		{"no partition yet", []change{noPartition, func(_ *Facts, r *cluster.TaskReport) { r.Since = &now }},
			"RUNNING RUNNING starting", "It runs, and is joining", ""},
		{"no partition on an old node", []change{noPartition, oldNode}, "RUNNING RUNNING none", "It runs at 0", ""},

		{"a failure on a node that is gone", []change{noReport, config("file", "/no/out"),
			taskIs("FAILED", "x.Y: open /no/out: no such file or directory\nCaused by: z")},
			"FAILED FAILED not_found connector edit,restart", "open /no/out", "Correct file"},
		{"a failure whose status is not written", []change{failure(notJSON),
			func(_ *Facts, r *cluster.TaskReport) { r.State = "FAILED" }},
			"FAILED FAILED bad_record value.converter edit,set", "not JSON.", ""},
		{"a skipped record is not the failure", []change{failed, failure(skipped),
			failure(fr{Then: "failed", Message: "disk full"})},
			"FAILED FAILED other connector restart,logs", "disk full. (and 1 more)", "restart"},
		{"one bad record", []change{failed, failure(notJSON)},
			"FAILED FAILED bad_record value.converter edit,set", "not JSON.",
			"errors.tolerance=all, " + queueTopic + "=my-sink-dlq and " + queueReplicas + "=-1"},
		{"one bad record after good ones", []change{failed, failure(notJSON), counts(8, 0, 7)},
			"FAILED FAILED bad_record value.converter set", "not JSON.", "errors.tolerance=all"},
		{"a record that a sink rejects", []change{failed, failure(rejected), accepted(9, 8)},
			"FAILED FAILED bad_record connector set,restart", "too long.", queueTopic},
		{"a sink rejects its first record", []change{failed, failure(rejected), accepted(9, 0)},
			"FAILED FAILED bad_record connector edit,restart,set", "too long.", "No record has succeeded yet."},
		{"a jar reports its first record", []change{failed, accepted(9, 0), config("index.mode", "x"),
			failure(fr{Then: "failed", Stage: "TASK_PUT", Message: "not allowed by index.mode"})},
			"FAILED FAILED bad_record connector edit,set", "not allowed", "Correct index.mode"},
		{"a sink retries its first record", []change{waits("too long", advice.Advice{Cause: advice.BadRecord,
			Cures: []advice.Cure{advice.Edit("Edit it.", "a")}})},
			"WAITING WAITING bad_record connector edit,set", "too long.", "Edit it."},
		{"a record that a source cannot read", []change{source, failed, failure(rejected)},
			"FAILED FAILED bad_record connector restart", "too long.", "at its source"},
		{"the queue is not consumed", []change{failed, failure(notJSON), config("topics.regex", "my.*")},
			"FAILED FAILED bad_record value.converter edit,set", "not JSON.", "=dlq-my-sink "},
		{"every queue would be consumed", []change{failed, failure(notJSON), config("topics.regex", ".*")},
			"FAILED FAILED bad_record value.converter edit,edit", "not JSON.", "does not consume"},
		{"advice from the origin", []change{failed, failure(advised)},
			"FAILED FAILED wrong_format value.converter set", "not JSON.", "Set it."},
		{"a record does not select the cause", []change{failed,
			config("transforms", "a,c", "transforms.a.type", "x.Other", "transforms.c.type", "Cast$Value",
				"transforms.c.spec", "int8"),
			failure(fr{Then: "failed", Stage: "TRANSFORMATION", Class: cast, Message: "connection refused is no number"})},
			"FAILED FAILED bad_record transforms.c edit,set", "connection refused is", "transforms.c.spec"},
		{"one of two equal transforms", []change{failed,
			config("transforms", "a,c", "transforms.a.type", cast, "transforms.c.type", cast),
			failure(fr{Then: "failed", Stage: "TRANSFORMATION", Class: cast, Message: "out of range"})},
			"FAILED FAILED bad_record  edit,set", "out of range.", ""},
		{"an unreachable registry", []change{taskIs("RESTARTING", "x.Y: z\nRestarting in 5s (a transient failure)."),
			config("connection.url", "a", "value.converter.schema.registry.url", "b"),
			failure(fr{Then: "restarts", Message: "VALUE_CONVERTER (Avro): connection refused"})},
			"RESTARTING RESTARTING unreachable value.converter edit,", "VALUE_CONVERTER",
			"Correct value.converter.schema.registry.url if"},
		{"a cause of a later release", []change{failed,
			failure(fr{Then: "failed", Message: "x", Advice: advice.Advice{Cause: "new"}})},
			"FAILED FAILED other connector restart,logs", "x.", ""},

		{"restarted without progress", []change{source, refused, login, restarted(20 * time.Second)},
			"RUNNING RESTARTING authentication connector edit,", "password authentication failed", "connection.password"},
		{"restarted and idle for long", []change{source, refused, restarted(2 * time.Minute)}, "RUNNING RUNNING none",
			"It runs. Its tasks have returned no record since they started. Task 0 has moved no record since it failed", ""},
		{"restarted and caught up", []change{refused, restarted(time.Second)}, "RUNNING RUNNING none", "It runs and", ""},
		{"restarted and only buffering", []change{refused, restarted(time.Second),
			func(_ *Facts, r *cluster.TaskReport) { r.InFlight = 9 }},
			"RUNNING RESTARTING authentication connector", "password authentication failed", "credentials"},
		{"restarted with progress", []change{source, refused}, "RUNNING RUNNING none", "It runs.", ""},

		{"waits on an old node", []change{oldNode, taskIs("RUNNING", cluster.WaitingTrace(
			"topic a (setting topics) does not exist, and the brokers don't create it", now))},
			"WAITING WAITING missing_topic kafka edit,", "topic a (setting topics)", "Correct topics"},
		{"waits and cannot write its status", []change{
			func(_ *Facts, r *cluster.TaskReport) { r.Waiting = cluster.WaitingTrace("Kafka does not respond", now) }},
			"WAITING WAITING kafka kafka", "Kafka does not respond.", "brokers"},
		{"a name does not select the cause", []change{
			waits("the file /in/unreachable (setting file) is not there", advice.Advice{})},
			"WAITING WAITING not_found connector edit,", "the file", "Correct file"},
		{"rows from the future", []change{source, waits("rows are ahead; set db.timezone, which is UTC",
			advice.Advice{Cause: advice.Configuration, Cures: []advice.Cure{advice.Edit("Correct db.timezone.")}})},
			"WAITING WAITING configuration connector edit", "rows are ahead", "Correct db.timezone."},
		{"stalled", []change{waits("put has not returned for 10 seconds", advice.Advice{}),
			func(_ *Facts, r *cluster.TaskReport) { r.StalledAt = new(ago(time.Minute)) }},
			"STALLED STALLED slow connector ,logs", "put has not returned", ""},
		{"throttled", []change{config("throttle.bytes.per.second", "1"),
			waits("it holds records back", advice.Advice{Cause: advice.Throttled})},
			"WAITING THROTTLED throttled  edit", "it holds", "throttle.bytes.per.second"},
		{"the destination limits the rate", []change{config("throttle.bytes.per.second", "1"), waits("h responded 429",
			advice.Advice{Cause: advice.Throttled, Cures: []advice.Cure{advice.Outside("Raise its limit.")}})},
			"WAITING WAITING throttled connector", "h responded 429", "Raise its limit."},

		{"an earlier release skips without a queue", []change{failure(skipped), config("errors.tolerance", "all")},
			"RUNNING SKIPPING bad_record value.converter edit,set", "30 records were skipped: not JSON.", queueTopic},
		{"skips are a loss", []change{failure(skipped), config("errors.tolerance", "all"),
			func(f *Facts, _ *cluster.TaskReport) {
				f.Losses = []finding.Entry{finding.NewEntry(finding.Loss,
					connectors.Finding{Code: finding.RecordsSkipped, Message: "Records were skipped."})}
			}}, "RUNNING INCOMPLETE data_loss value.converter edit,set,dismiss",
			"Records were skipped. (and 1", queueTopic},
		{"the loss was dismissed", []change{failure(skipped), config("errors.tolerance", "all"),
			func(_ *Facts, r *cluster.TaskReport) { r.Written = new(int64) }}, "RUNNING RUNNING none", "It runs", ""},
		{"skipped long ago", []change{failure(longAgo)}, "RUNNING RUNNING none", "It runs and is caught up", ""},
		{"records await replay", []change{failure(skipped), letters(DeadLetters{Count: 5, At: now})},
			"RUNNING SKIPPING bad_record value.converter edit,replay", "5 dead-letter records await replay: not JSON", ""},
		{"the converter has read other records", []change{failure(skipped), letters(DeadLetters{Count: 5, At: now}),
			config("errors.tolerance", "all"), config("errors.deadletterqueue.topic.name", "dead"),
			func(_ *Facts, r *cluster.TaskReport) { r.Records = 100 }},
			"RUNNING SKIPPING bad_record value.converter ,replay", "5 dead-letter records", "Correct the producer"},
		{"they still do after a restart", []change{letters(DeadLetters{Count: 1, Newest: skipped})},
			"RUNNING SKIPPING bad_record value.converter replay,edit", "1 dead-letter record awaits replay: not JSON", ""},
		{"a replay failed", []change{letters(DeadLetters{Count: 1, Newest: skipped, FailedAgain: []string{"t-0@1"}})},
			"RUNNING SKIPPING bad_record value.converter replay,edit,discard", "1 dead-letter record", "discard them"},
		{"a capped count", []change{letters(DeadLetters{Count: 20000, Capped: true, Newest: skipped})},
			"RUNNING SKIPPING bad_record value.converter replay,edit", "At least 20,000 dead-letter records", ""},
		{"all were replayed", []change{failure(skipped), letters(DeadLetters{At: now})},
			"RUNNING RUNNING none", "It runs and is caught up", ""},
		{"a count from before the skip", []change{failure(skipped), letters(DeadLetters{At: ago(time.Minute)})},
			"RUNNING SKIPPING bad_record value.converter edit,replay", "30 records were skipped", ""},
		{"the queue refused them", []change{failure(skipped), letters(DeadLetters{At: now}),
			func(_ *Facts, r *cluster.TaskReport) { r.DeadLetterFailures = 30 }},
			"RUNNING SKIPPING bad_record value.converter edit", "30 records were skipped", ""},

		{"a filter drops all", []change{counts(2589, 2589, 0, "drop"),
			config("transforms", "a,drop", "transforms.drop.predicate", "p", "predicates.p.pattern", "x")},
			"RUNNING FILTERING filtered transforms.drop edit,tap",
			"transforms.drop has dropped every record: 2,589 read", "predicates.p.pattern or transforms.drop.predicate"},
		{"Java transforms drop all", []change{counts(3, 3, 0), config("transforms", "a,b")},
			"RUNNING FILTERING filtered  edit,tap", "transforms.a and transforms.b have dropped", ""},
		{"a filter for rare records", []change{counts(3, 3, 0), func(f *Facts, _ *cluster.TaskReport) { f.HasPassed = true }},
			"RUNNING RUNNING none", "It runs and is caught up with its topics. Transforms have dropped 3 records.", ""},
		{"a filter drops most", []change{counts(100, 99, 1)}, "RUNNING RUNNING none",
			"It runs and is caught up with its topics. Transforms have dropped 99 records.", ""},
		{"a sink buffers", []change{counts(100, 0, 100), func(_ *Facts, r *cluster.TaskReport) { r.InFlight = 40 }},
			"RUNNING RUNNING none", "It runs and has read its topics to the end, but has not committed 40 records", ""},
		{"the rest is in flight", []change{counts(100, 99, 0)}, "RUNNING RUNNING none", "It runs", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			e := Explain(factsWith(tt.changes...))
			got, do := e.State+" "+e.Health+" "+string(e.Cause), ""
			if len(e.Reasons) > 0 {
				r := e.Reasons[0]
				var actions []string
				for _, c := range r.Cures {
					actions = append(actions, string(c.Action))
				}
				got, do = strings.TrimSpace(got+" "+r.Stage+" "+strings.Join(actions, ",")), r.Do
			}
			if got != tt.want || !strings.HasPrefix(e.Summary, tt.summary) || !strings.Contains(do, tt.do) {
				t.Errorf("got  %q, %q, %q\nwant %q, %q, %q", got, e.Summary, do, tt.want, tt.summary, tt.do)
			}
			wantHealthy := slices.Contains([]string{"RUNNING", "THROTTLED", "STARTING", "PAUSED"}, e.Health)
			if e.Healthy != wantHealthy || !e.Healthy && do == "" {
				t.Errorf("%s has healthy=%t and the cure %q", e.Health, e.Healthy, do)
			}
			if !strings.Contains(e.Summary, e.Quoted) {
				t.Errorf("the summary %q lacks its quotation %q", e.Summary, e.Quoted)
			}
			for _, r := range e.Reasons {
				if text := r.What + r.Next + r.Do; strings.Contains(text, "POST") || strings.Contains(text, "GET ") {
					t.Errorf("a reason names a REST route: %s", text)
				}
			}
		})
	}
}

func TestWorstReasonIsFirst(t *testing.T) {
	e := Explain(factsWith(noReport, func(f *Facts, _ *cluster.TaskReport) {
		f.Tasks, f.Status.Tasks = 3, []cluster.TaskStatus{
			{ID: 0, InstanceStatus: cluster.InstanceStatus{State: "RESTARTING", Trace: "later"}},
			{ID: 1, InstanceStatus: cluster.InstanceStatus{State: "FAILED", Trace: "first"}},
			{ID: 2, InstanceStatus: cluster.InstanceStatus{State: "FAILED", Trace: "first"}}}
	}))
	if e.Summary != "first. (and 1 more)" || len(e.Reasons) != 3 || *e.Reasons[0].Task != 1 {
		t.Errorf("got %+v", e)
	}
}

func TestRestartHasItsTime(t *testing.T) {
	r := Explain(factsWith(taskIs("RESTARTING", "x.Y: refused\nRestarting in 5s (a transient failure). Do this."),
		failure(cluster.FailureReport{Then: "restarts", Message: "refused"}),
		func(_ *Facts, r *cluster.TaskReport) { r.RestartAt = &now })).Reasons[0]
	if r.NextAt == nil || r.Next != "Restarting in 5s (a transient failure)." {
		t.Errorf("got %+v", r)
	}
}

func TestUnknownLagIsNotZero(t *testing.T) {
	known := cluster.TaskReport{Partitions: 1, LagRecords: new(int64(3)), LagSeconds: new(2.0)}
	if records, seconds := cluster.TotalLag([]cluster.TaskReport{known, {}, known}); *records != 6 || *seconds != 2 {
		t.Errorf("with a task that has no partitions: %d records, %v s", *records, *seconds)
	}
	if records, seconds := cluster.TotalLag([]cluster.TaskReport{known, {Partitions: 1}}); records != nil ||
		seconds != nil {
		t.Errorf("with an unknown lag: %v records, %v s", records, seconds)
	}
}

func TestDocsHaveEveryHealthAndCause(t *testing.T) {
	page, err := os.ReadFile("../../docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	names := slices.Clone(cluster.HealthOrder)
	for _, cause := range advice.Causes {
		names = append(names, string(cause))
	}
	for _, name := range names {
		if !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("docs/troubleshooting.md lacks %s", name)
		}
	}
}
