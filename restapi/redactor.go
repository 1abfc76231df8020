package restapi

import (
	"encoding/json"
	"log/slog"
	"maps"
	"strings"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/restapi/access"
)

// keep calls redact for each element of a list, and drops the elements for which it returns false.
func keep[T any](list *[]T, redact func(*T) bool) {
	kept := (*list)[:0]
	for _, element := range *list {
		if redact(&element) {
			kept = append(kept, element)
		}
	}
	*list = kept
}

func (v *redactor) sees(connector string) bool { return v.r.may(access.Viewer, connector) }

func (v *redactor) names(list *[]string) {
	keep(list, func(name *string) bool { return v.sees(*name) })
}

func (v *redactor) expanded(all *map[string]ExpandedConnector) {
	maps.DeleteFunc(*all, func(name string, _ ExpandedConnector) bool { return !v.sees(name) })
	for name, c := range *all {
		c.Info.Config = v.config(name, c.Info.Config)
		v.status(&c.Status)
		for i := range c.Metrics.Tasks {
			v.report(name, &c.Metrics.Tasks[i])
		}
		if c.Health != nil {
			v.explanation(c.Health)
		}
		(*all)[name] = c
	}
}

func (v *redactor) info(i *ConnectorInfo) { i.Config = v.config(i.Name, i.Config) }

func (v *redactor) ownConfig(config *map[string]string) {
	*config = v.config(v.r.vars["connector"], *config)
}

func (v *redactor) history(h *History) {
	for i := range h.Revisions {
		h.Revisions[i].Config = v.config(h.Name, h.Revisions[i].Config)
	}
}

// taskConfigs also masks the secrets that a connector has copied into settings of its own choice.
func (v *redactor) taskConfigs(tasks *[]taskConfig) {
	connector := v.r.vars["connector"]
	mask := v.mask(connector)
	if v.r.may(access.Editor, connector) {
		v.noteSecrets(connector, mask.Settings)
		return
	}
	for i, t := range *tasks {
		for key, value := range t.Config {
			if mask.Settings[key] != value {
				t.Config[key] = mask.Content(value)
			}
		}
		(*tasks)[i].Config = mask.Config(t.Config)
	}
}

// position masks a partition and an offset of the connector in the path, whatever the user's role.
func (v *redactor) position(partition, offset *json.RawMessage) {
	mask := v.mask(v.r.vars["connector"])
	*partition, *offset = mapStrings(*partition, mask.Text), mask.Offset(*offset)
}

func (v *redactor) offsets(o *Offsets) {
	for i := range o.Offsets {
		v.position(&o.Offsets[i].Partition, &o.Offsets[i].Offset)
	}
}

func (v *redactor) accounts(a *Audit) {
	for i := range a.Partitions {
		v.position(&a.Partitions[i].Partition, &a.Partitions[i].Offset)
	}
}

// status shows the trace of the connector instance to viewers, because an instance handles no records.
func (v *redactor) status(s *ConnectorStatus) {
	s.Connector.Trace = v.withoutSecrets(s.Name, s.Connector.Trace)
	for i := range s.Tasks {
		s.Tasks[i].Trace = v.errorText(s.Name, s.Tasks[i].Trace)
	}
}

func (v *redactor) taskStatus(s *TaskStatus) { s.Trace = v.errorText(v.r.vars["connector"], s.Trace) }

func (v *redactor) events(list *[]Event) { keep(list, v.event) }

// event redacts an event, and reports whether the user may see it.
func (v *redactor) event(e *Event) bool {
	if !v.sees(e.Connector) {
		return false
	}
	// The text of a state, which is in upper case, is the first line of the trace.
	if e.Task != nil && e.What == strings.ToUpper(e.What) {
		e.Text = v.errorText(e.Connector, e.Text)
	} else {
		e.Text = v.withoutSecrets(e.Connector, e.Text)
	}
	return true
}

func (v *redactor) recentErrors(list *[]cluster.RecentError) {
	keep(list, func(e *cluster.RecentError) bool {
		e.Cause = v.errorText(e.Connector, e.Cause)
		return v.sees(e.Connector)
	})
}

func (v *redactor) reports(list *[]cluster.TaskReport) {
	keep(list, func(t *cluster.TaskReport) bool {
		v.report(t.Connector, t)
		return v.sees(t.Connector)
	})
}

func (v *redactor) report(connector string, t *cluster.TaskReport) {
	t.Waiting = v.errorText(connector, t.Waiting)
	for i := range t.Waits {
		t.Waits[i].Text = v.errorText(connector, t.Waits[i].Text)
		v.cures(connector, t.Waits[i].Advice.Cures)
	}
	for i := range t.Failures {
		v.failure(connector, &t.Failures[i])
	}
	t.ClassNote = v.withoutSecrets(connector, t.ClassNote)
	v.findings(connector, t.Risks, nil)
	if t.Capture != nil {
		for i := range t.Capture.Warnings {
			w := &t.Capture.Warnings[i]
			w.Setting, w.Message = v.settingName(connector, w.Setting), v.withoutSecrets(connector, w.Message)
		}
	}
}

func (v *redactor) failure(connector string, f *cluster.FailureReport) {
	f.Message, f.Record = v.errorText(connector, f.Message), v.withoutSecrets(connector, f.Record)
	f.Setting = v.settingName(connector, f.Setting)
	if !v.seesRecords(connector) {
		f.Sample = ""
	}
	v.cures(connector, f.Advice.Cures)
}

// explanation shows the errors of the connector instance to viewers, as status does.
func (v *redactor) explanation(e *cluster.Explanation) {
	ofTask := func(r *cluster.Reason) bool { return r.Task != nil || r.Of != nil }
	if !v.seesRecords(e.Name) {
		if len(e.Reasons) == 0 || ofTask(&e.Reasons[0]) {
			withholdQuote(&e.Summary, &e.Quoted, e.Cause)
		}
		for i := range e.Reasons {
			if r := &e.Reasons[i]; ofTask(r) {
				withholdQuote(&r.What, &r.Quoted, r.Cause)
			}
		}
	}
	e.Summary, e.Quoted = v.withoutSecrets(e.Name, e.Summary), v.withoutSecrets(e.Name, e.Quoted)
	for i := range e.Reasons {
		r := &e.Reasons[i]
		for _, text := range []*string{&r.What, &r.Quoted, &r.Next, &r.Do} {
			*text = v.withoutSecrets(e.Name, *text)
		}
		if r.Of != nil {
			v.failure(e.Name, r.Of)
		}
		v.cures(e.Name, r.Cures)
	}
	v.findings(e.Name, e.Findings, e.Dismissals)
	for i := range e.Warnings {
		w := &e.Warnings[i]
		w.Message = v.withoutSecrets(e.Name, w.Message)
		w.Setting, w.Suggestion = v.settingName(e.Name, w.Setting), v.settingName(e.Name, w.Suggestion)
	}
	for i := range e.Notes {
		e.Notes[i] = v.withoutSecrets(e.Name, e.Notes[i])
	}
}

// withholdQuote replaces the quotation in a text by the kind of its cause.
func withholdQuote(text, quoted *string, cause advice.Cause) {
	if *quoted == "" {
		return
	}
	substitute := withheld
	if cause != advice.None && cause != advice.Other {
		substitute = strings.ReplaceAll(string(cause), "_", " ") + " " + withheld
	}
	if strings.Contains(*text, *quoted) {
		substitute = strings.ReplaceAll(*text, *quoted, substitute)
	}
	*text, *quoted = substitute, ""
}

func (v *redactor) cures(connector string, cures []advice.Cure) {
	for i := range cures {
		v.cure(connector, &cures[i])
	}
}

// cure masks the proposed settings as if they were stored.
func (v *redactor) cure(connector string, c *advice.Cure) {
	if v.r.may(access.Editor, connector) {
		return
	}
	mask := v.mask(connector)
	c.Text, c.Edit, c.Unset = mask.Text(c.Text), maskNames(c.Edit), maskNames(c.Unset)
	if len(c.Settings) > 0 {
		cured := make(map[string]string)
		maps.Copy(cured, mask.Settings)
		for name, value := range c.Settings {
			cured[name], c.Settings[name] = value, mask.Content(value)
		}
		c.Settings = v.plugins.Mask(v.ctx, cured).Config(c.Settings)
	}
}

// maskNames masks the names of settings in place, and returns them.
func maskNames(names []string) []string {
	for i := range names {
		names[i] = redact.Name(names[i])
	}
	return names
}

// settingName returns the name of a setting, and masks a secret in it for users other than editors.
func (v *redactor) settingName(connector, name string) string {
	if v.r.may(access.Editor, connector) {
		return name
	}
	return redact.Name(name)
}

func (v *redactor) letters(page *cluster.Letters) {
	for i := range page.Letters {
		l := &page.Letters[i]
		l.Message = v.withoutSecrets(page.Name, l.Message)
		if l.Record != nil {
			v.position(&l.Record.SourcePartition, &l.Record.SourceOffset)
		}
	}
}

// clusterView keeps the response as members, so that an empty list of units stays in it.
func (v *redactor) clusterView(view *map[string]json.RawMessage) {
	for _, member := range []string{"units", "moves"} {
		var list []json.RawMessage
		if json.Unmarshal((*view)[member], &list) != nil {
			continue // units=false
		}
		keep(&list, func(element *json.RawMessage) bool {
			var unit UnitName
			return json.Unmarshal(*element, &unit) == nil && v.sees(unit.Connector)
		})
		(*view)[member] = encode(list)
	}
}

func (v *redactor) logLines(lines *[]telemetry.LogLine) { keep(lines, v.logLine) }

func (v *redactor) clusterLog(log *ClusterLog) { v.logLines(&log.Lines) }

// logLine redacts a line of the log, and reports whether the user may see it. Lines of the node itself can describe
// any connector, so only admins see them.
func (v *redactor) logLine(l *telemetry.LogLine) bool {
	if l.Connector == "" || !v.sees(l.Connector) {
		return false
	}
	if !v.seesRecords(l.Connector) {
		fromJVM := l.Attributes["thread"] != nil || l.Attributes["jvm"] != nil
		// Troupe reports the progress of a task at INFO, with its values in attributes. Other levels quote errors.
		if fromJVM || l.Task != nil && l.Level != slog.LevelInfo.String() {
			l.Message = withheld
		}
		l.Attributes, l.Durations = nil, nil
	}
	l.Message = v.withoutSecrets(l.Connector, l.Message)
	for key, value := range l.Attributes {
		if !v.r.may(access.Editor, l.Connector) {
			l.Attributes[key] = json.RawMessage(mapStrings(encode(value), func(s string) string {
				return v.withoutSecrets(l.Connector, redact.Value(key, s, false))
			}))
		}
	}
	return true
}

// IsMasked reports whether the offset comes from a masked response. Such an offset must not be stored.
func (o Offset) IsMasked() bool { return redact.IsMasked(string(o.Partition) + string(o.Offset)) }
