package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/internal/advice"
)

// problem is a failure or a wait that concerns no single record.
type problem struct {
	text      string
	advice    advice.Advice // from its origin; may be zero
	exception string
}

// ownLimit reports whether a problem with the cause [advice.Throttled] is the connector's own limit, which is healthy.
// A destination that refuses requests is not; its plugin gives cures, while the worker leaves them to the diagnosis.
func (p problem) ownLimit() bool { return len(p.advice.Cures) == 0 }

// ofProblem returns the reason for a problem. Advice from its origin takes precedence over general cures.
func (f *Facts) ofProblem(health string, p problem) *cluster.Reason {
	r := &cluster.Reason{Health: health, What: sentence(p.text), Cause: known(p.advice.Cause)}
	if !slices.Contains([]advice.Cause{advice.MissingTopic, advice.NoMatch}, p.advice.Cause) &&
		(p.advice.Cause != advice.Throttled || !p.ownLimit()) {
		r.Quoted = clause(p.text)
	}
	if r.Cause == "" {
		r.Cause = classify(p.text)
	}
	if r.Cause == advice.Other && strings.HasSuffix(p.exception, ".ConfigException") {
		r.Cause = advice.Configuration
	}
	if r.Cause != advice.Throttled || !p.ownLimit() {
		r.Stage = f.config().textStage(r.Cause, p.text+" "+p.advice.Text())
	}
	r.Cures = slices.Clone(p.advice.Cures)
	switch {
	case len(r.Cures) == 0:
		r.Cures = f.generalCures(r.Cause, r.Stage, p.text)
	case r.Cause == advice.BadRecord && f.Kind == "sink":
		r.Cures = append(r.Cures, f.config().keepRecords()...)
	}
	addRestart(r)
	return r
}

// known returns cause, or [advice.Other] for a cause of a later release. That keeps the metric's labels bounded.
func known(cause advice.Cause) advice.Cause {
	if cause == "" || slices.Contains(advice.Causes, cause) {
		return cause
	}
	return advice.Other
}

// addRestart completes the cures outside Troupe: a failed unit does not continue by itself.
func addRestart(r *cluster.Reason) {
	for i, c := range r.Cures {
		if r.Health == cluster.HealthFailed && c.Action == "" {
			if !strings.Contains(strings.ToLower(c.Text), "restart") {
				c.Text += " Then restart the connector."
			}
			r.Cures[i] = advice.Restart(c.Text)
		}
	}
}

// generalCures returns the cures of a cause, with the connector's own settings.
func (f *Facts) generalCures(cause advice.Cause, stage, text string) []advice.Cure {
	named := f.config().namedSettings(text)
	// either offers to correct settings, if there are any, or else to fix something outside Troupe.
	either := func(settings []string, outside string) []advice.Cure {
		if len(settings) == 0 {
			return []advice.Cure{advice.Outside(outside)}
		}
		return []advice.Cure{advice.Edit("Correct "+alternatives(settings)+" if it is wrong.", settings...),
			advice.Outside(outside)}
	}
	switch cause {
	case advice.Authentication:
		return either(f.config().settingsLike(loginSettings, stage), "Check that the server accepts these credentials.")
	case advice.Permission:
		return either(named, "Grant the missing permission.")
	case advice.TLS:
		return either(f.config().settingsLike(tlsSettings, stage), "Check the server's certificate and the trust store.")
	case advice.Unreachable:
		return either(f.config().settingsLike(addressSettings, stage), "Start the server, or fix the network path to it.")
	case advice.NotFound:
		return either(named, "Create or restore the missing file, directory or table.")
	case advice.NoMatch:
		return either(named, "Add a file, table or topic that matches.")
	case advice.ServerSetting:
		return []advice.Cure{advice.Outside("Change the server's setting that the message names.")}
	case advice.MissingTopic:
		return f.config().topicCures(text)
	case advice.UnresolvedReference:
		references := f.config().settingsWhere(func(_, value string) bool { return strings.Contains(value, "${") })
		return either(references, "Add the missing value to the config provider.")
	case advice.BadRecord:
		if f.Kind != "sink" { // a record that a source cannot read never reaches the queue
			return either(named, "Correct the record at its source, or the settings that describe its format.")
		}
		fix := advice.Outside("Change the destination so that it accepts the record.")
		if strings.HasSuffix(stage, ".converter") { // the destination has not seen the record
			fix = advice.Outside("Correct the producer that wrote the record.")
		}
		if !f.succeeded(stage) {
			return append([]advice.Cure{f.config().settingCure(stage, text), fix}, f.config().keepRecords()...)
		}
		return append(f.config().keepRecords(), fix)
	case advice.Throttled:
		limits := f.config().settingsLike(throttleSettings, "")
		return []advice.Cure{advice.Edit("To read faster, raise or remove "+alternatives(limits)+".", limits...)}
	case advice.Slow:
		return []advice.Cure{advice.Outside("Check the load and the locks of the system that the task waits for."),
			seeLogs}
	case advice.Kafka:
		return either(f.config().settingsLike(addressSettings, stageKafka),
			"Check that the brokers run and that the nodes reach them.")
	case advice.ConsumerGroup:
		return groupCures(text)
	case advice.DeadLetterQueue:
		return queueCures(text)
	case advice.Placement:
		return []advice.Cure{advice.Edit("Correct or remove placement.require.", "placement.require"),
			{Text: "Add a node that meets the requirement.", Action: advice.ActionNodes}}
	case advice.Configuration:
		if len(named) == 0 {
			return []advice.Cure{advice.Edit("Correct the setting that the error names.")}
		}
		return []advice.Cure{advice.Edit("Correct "+alternatives(named)+".", named...)}
	}
	return append(either(named, "Fix the cause that the message names."), seeLogs)
}

func (cfg configuration) topicCures(text string) []advice.Cure {
	create := advice.Outside("Create the topic.")
	if strings.Contains(text, "(setting topics)") {
		return []advice.Cure{advice.Edit("Correct topics if the name is wrong.", "topics"), create}
	}
	const partitions, replicas = "topic.creation.default.partitions", "topic.creation.default.replication.factor"
	if cfg.kind != "source" || cfg.setting(partitions) != "" {
		return []advice.Cure{create}
	}
	return []advice.Cure{create, advice.Set("Let the connector create its topics with the brokers' defaults: set "+
		partitions+"=-1 and "+replicas+"=-1.", partitions, "-1", replicas, "-1")}
}

func groupCures(text string) []advice.Cure {
	if !strings.Contains(text, "no reset policy") {
		return []advice.Cure{advice.Outside("Stop the other members of the connector's consumer group.")}
	}
	const reset = "consumer.override.auto.offset.reset"
	return []advice.Cure{advice.Set("Start at the oldest record that Kafka still has: set "+reset+"=earliest.",
		reset, "earliest")}
}

func queueCures(text string) []advice.Cure {
	if strings.Contains(strings.ToLower(text), "replication") {
		return []advice.Cure{advice.Set("Set "+queueReplicas+"=-1, which selects the brokers' default.",
			queueReplicas, "-1")}
	}
	return []advice.Cure{advice.Outside("Check that the queue's topic exists and that the connector may write to it."),
		advice.Edit("Correct "+queueTopic+" if it is wrong.", queueTopic)}
}

// ofFailure returns the reason for a failure that a task has reported.
func (f *Facts) ofFailure(health string, failure cluster.FailureReport) *cluster.Reason {
	given := failure.Advice
	failure.Advice = advice.Advice{} // the reason has it
	if failure.Stage == "" && failure.Then != thenSkipped {
		r := f.ofProblem(health, problem{text: failure.Message, advice: given, exception: failure.Exception})
		r.Of = &failure
		return r
	}
	// The message may quote the record, so it must not select the cause.
	r := &cluster.Reason{Health: health, What: sentence(failure.Message), Quoted: clause(failure.Message), Of: &failure,
		Cause: cmp.Or(known(given.Cause), advice.BadRecord), Cures: slices.Clone(given.Cures),
		Stage: f.config().recordStage(failure.Stage, failure.Class, failure.Message)}
	ownSetting := r.Stage != "" && r.Stage != stageConnector && r.Stage != stageKafka
	if ownSetting {
		failure.Setting = cmp.Or(failure.Setting, r.Stage)
	}
	// A queue does not help against a problem that every record has, such as a missing permission.
	ofRecords := slices.Contains([]advice.Cause{advice.BadRecord, advice.WrongFormat, advice.SchemaMismatch}, r.Cause)
	transform := strings.HasPrefix(r.Stage, "transforms.")
	if len(r.Cures) == 0 && ofRecords && transform {
		settings := f.config().transformSettings(r.Stage)
		r.Cures = []advice.Cure{advice.Edit("If the records are valid, correct "+alternatives(settings)+".", settings...)}
	}
	if len(r.Cures) == 0 && ofRecords && !f.succeeded(r.Stage) {
		r.Cures = []advice.Cure{f.config().settingCure(r.Stage, failure.Message)}
	}
	if r.Cause == advice.BadRecord || ofRecords && len(given.Cures) == 0 || health == cluster.HealthSkipping {
		r.Cures = append(r.Cures, f.config().keepRecords()...)
	}
	if len(r.Cures) == 0 {
		r.Cures = f.generalCures(r.Cause, r.Stage, failure.Message)
	}
	addRestart(r)
	return r
}

// succeeded reports whether a record has passed a stage since the tasks started. Until then the fault may be one of
// every record, and a dead letter queue would receive the whole topic.
func (f *Facts) succeeded(stage string) bool {
	sum := f.totals()
	switch {
	case stage == stageConnector, stage == stageKafka:
		return sum.written > 0
	case f.Kind == "sink" && strings.HasSuffix(stage, ".converter"):
		return sum.passed+sum.filtered > 0
	}
	return sum.passed > 0
}

// settingCure returns the first cure for a stage that no record has passed, if its code has given none.
func (cfg configuration) settingCure(stage, text string) advice.Cure {
	const lead = "No record has succeeded yet. "
	switch named := cfg.namedSettings(text); {
	case strings.HasSuffix(stage, ".converter"):
		return advice.Edit("Change "+stage+" or its options only if they fit no record of the topic: they apply to all "+
			"records.", stage)
	case len(named) > 0:
		return advice.Edit(lead+"Correct "+alternatives(named)+" if it does not fit the records.", named...)
	case stage == "":
		return advice.Edit(lead+"Check that the transforms fit the records.", "transforms")
	}
	return advice.Edit(lead + "Check that the connector's settings and its destination fit the records.")
}

// keepRecords returns the cure that moves failing records to a dead letter queue, unless the connector does so
// already. It never advises errors.tolerance=all alone, which loses records.
func (cfg configuration) keepRecords() []advice.Cure {
	common := cfg.common()
	tolerant, topic := common.Errors.TolerateAll, common.DeadLetters.Topic
	const lead = "Keep failing records in a dead letter queue, from which they can be replayed: set "
	switch {
	case tolerant && topic != "":
		return nil
	case topic != "":
		return []advice.Cure{advice.Set(lead+"errors.tolerance=all.", "errors.tolerance", "all")}
	}
	if topic = cfg.queueName(); topic == "" {
		return []advice.Cure{advice.Edit(lead+queueTopic+" to a topic that the connector does not consume, and "+
			"errors.tolerance=all.", queueTopic, "errors.tolerance")}
	}
	// The default of three replicas fails on a smaller cluster. -1 selects the brokers' default.
	replicas := cmp.Or(cfg.setting(queueReplicas), "-1")
	text := fmt.Sprintf("%serrors.tolerance=all, %s=%s and %s=%s.", lead, queueTopic, topic, queueReplicas, replicas)
	return []advice.Cure{advice.Set(text, "errors.tolerance", "all", queueTopic, topic, queueReplicas, replicas)}
}

// queueName returns a legal name for the connector's dead letter queue that the connector does not consume, or "".
func (cfg configuration) queueName() string {
	const longest = 200 // Kafka allows 249 characters
	stem := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '_' || r == '.' {
			return r
		}
		return '-'
	}, cfg.name)
	stem = stem[:min(len(stem), longest)]
	for _, name := range []string{stem + "-dlq", "dlq-" + stem} {
		if !cfg.consumes(name) {
			return name
		}
	}
	return ""
}

func (cfg configuration) consumes(topic string) bool {
	if regex := cfg.common().TopicsRegex; regex != "" {
		pattern, err := javaregex.Compile(regex)
		return err != nil || pattern.MatchString(topic)
	}
	return slices.Contains(cfg.common().Topics, topic)
}
