package diagnosis

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
)

// row is one broken connector, the diagnosis that it must get, and its cure.
type row struct {
	name string
	// create prepares the input and returns the configuration. then, if not nil, breaks the created connector.
	create func(c *subject) map[string]string
	then   func(c *subject)

	health string // a regular expression
	cause  advice.Cause
	stage  string
	text   string // a regular expression for the summary

	// queueFirst allows a dead letter queue as the first cure, because other records may have succeeded.
	queueFirst bool

	cures []cure
	// arrived checks the destination after the cures.
	arrived func(c *subject)
	// remains is the health after the cures, if it is not RUNNING.
	remains string
}

// anywhere returns the expression for the summary without its anchor, for output that has text before the summary.
func (r row) anywhere() string { return strings.TrimPrefix(r.text, "^") }

// cure selects one of the advised cures by its action, and supplies what the advice leaves to the user.
type cure struct {
	action  advice.Action
	setting string                  // for set and edit: the advice must name it
	value   func(c *subject) string // for edit
	outside func(c *subject)        // the work outside Troupe, which precedes the action
}

func set(setting string) cure { return cure{action: advice.ActionSet, setting: setting} }

func edit(setting, value string) cure {
	return editTo(setting, func(*subject) string { return value })
}

func editTo(setting string, value func(*subject) string) cure {
	return cure{action: advice.ActionEdit, setting: setting, value: value}
}

func outside(work func(*subject)) cure { return cure{outside: work} }

func restartAfter(work func(*subject)) cure { return cure{action: advice.ActionRestart, outside: work} }

// TestBrokenConnectors runs all rows on one worker. Each must show its cause in status, ls, why, the web UI and the
// metric. Then the test follows the advice, and checks the records at the destination.
func TestBrokenConnectors(t *testing.T) {
	harness.Parallel(t)
	browser, w := browsertest.Start(t), newWorld(t)
	rows := slices.Concat(sinkRows, httpRows, sourceRows, databaseRows)
	failed := make(map[string]bool)
	phase := func(name string, do func(c *subject, r row)) {
		for _, r := range rows {
			if !failed[r.name] {
				failed[r.name] = !t.Run(name+"/"+r.name, func(t *testing.T) { do(w.subject(t, r.name), r) })
			}
		}
	}
	phase("create", func(c *subject, r row) {
		c.worker.Put(c.name, harness.With(r.create(c), "name", c.name))
	})
	phase("break", func(c *subject, r row) {
		if r.then != nil {
			r.then(c)
		}
	})
	phase("diagnose", func(c *subject, r row) {
		harness.EventuallyIn(c.t, 2*harness.Timeout, func() string { return r.checkTools(c) })
		r.checkWebUI(c, browser.In(c.t))
	})
	if _, code := w.subject(t, "").troupe("status", "--strict"); code != 2 {
		t.Errorf("status --strict exits with %d, want 2", code)
	}
	phase("cure", func(c *subject, r row) {
		for _, step := range r.cures {
			step.follow(c)
		}
	})
	phase("check", func(c *subject, r row) {
		r.arrived(c)
		harness.Eventually(c.t, func() string {
			if e := c.explain(); e.Health != r.remains && (r.remains != "" || e.Health != cluster.HealthRunning) {
				return "after the cure it is " + e.Health + ": " + e.Summary
			}
			return ""
		})
	})
}

// checkTools returns the first difference between the row and REST, the commands or the metric, or "".
func (r row) checkTools(c *subject) string {
	e, health, text := c.explain(), regexp.MustCompile(r.health), regexp.MustCompile(r.text)
	if !health.MatchString(e.Health) || e.Cause != r.cause || !text.MatchString(e.Summary) ||
		e.Reasons[0].Stage != r.stage {
		return fmt.Sprintf("explain: %s, %s, %q, %+v", e.Health, e.Cause, e.Summary, e.Reasons)
	}
	if first := e.Reasons[0].Cures[0]; first.Settings["errors.tolerance"] != "" && !r.queueFirst {
		return "the first cure is a dead letter queue: " + first.Text
	}
	text = regexp.MustCompile(r.anywhere())
	for _, command := range []string{"ls", "status"} {
		if command == "status" && e.Healthy {
			continue // it lists only unhealthy connectors
		}
		out := c.listing(command, func() string { out, _ := c.troupe(command); return out })
		line := regexp.MustCompile(`(?m)^ *` + c.name + `(-0)? .*$`).FindString(out) // status names a failed task
		// ls needs no explanation for a state that a user has requested.
		if !health.MatchString(line) || !text.MatchString(line) && r.cause != advice.Requested {
			clear(c.listings)
			return fmt.Sprintf("troupe %s prints %q", command, line)
		}
	}
	out, _ := c.troupe("why", c.name)
	if !health.MatchString(out) || !text.MatchString(out) || !strings.Contains(out, e.Reasons[0].Cures[0].Text) ||
		strings.Contains(out, "/connectors/") || strings.Contains(out, "POST ") || strings.Contains(out, password) {
		return "troupe why prints:\n" + out
	}
	want := fmt.Sprintf("troupe_connector_health{cause=%q,connector=%q,health=%q} 1", r.cause, c.name, e.Health)
	scrape := func() string { return strings.Join(c.worker.Metrics("troupe_connector_health{"), "\n") }
	if !strings.Contains(c.listing("metrics", scrape), want) {
		clear(c.listings)
		return "the metrics lack " + want
	}
	return ""
}

func (r row) checkWebUI(c *subject, b *browsertest.Browser) {
	b.Open(c.worker.URL + "/ui/#/?q=" + c.name)
	b.See(".row", "("+r.health+`)\s+`+c.name+`\s.*`+r.anywhere())
	b.Open(c.worker.URL + "/ui/#/c/" + c.name + "/")
	b.See("h1", c.name)
	b.See(".diagnosis .cause", r.anywhere())
	b.See(".diagnosis .cure", regexp.QuoteMeta(c.explain().Reasons[0].Cures[0].Text))
}

// follow applies an advised cure with the command that troupe why prints for it.
func (step cure) follow(c *subject) {
	var advised advice.Cure
	harness.Eventually(c.t, func() string {
		e := c.explain()
		for _, r := range e.Reasons[:min(1, len(e.Reasons))] {
			for _, advised = range r.Cures {
				_, sets := advised.Settings[step.setting]
				if advised.Action == step.action && (step.setting == "" || sets || slices.Contains(advised.Edit, step.setting)) {
					return ""
				}
			}
		}
		return fmt.Sprintf("no cure has the action %q for %q: %+v", step.action, step.setting, e.Reasons)
	})
	// Read the command first: a task that retries may recover from the outside work alone, and then has no advice.
	var command string
	switch step.action {
	case "":
	case advice.ActionEdit:
		command = "troupe set --no-wait " + c.name + " '" + step.setting + "=" + step.value(c) + "'"
	case advice.ActionSet:
		command = c.advisedCommand("set", step.setting+"="+advised.Settings[step.setting]) + " --no-wait"
	case advice.ActionReplay:
		command = c.advisedCommand("dlq", "replay")
	default:
		command = c.advisedCommand(string(step.action), "") + " --no-wait"
	}
	if step.outside != nil {
		step.outside(c)
	}
	if command != "" {
		c.shell(command)
	}
}
