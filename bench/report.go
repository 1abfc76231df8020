package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

// reportLegend explains the tables of the report.
const reportLegend = `* **Bare client:** franz-go in its own process, without compression. It shows the ceiling.
* **Figures** are medians, with the range in parentheses. A ratio compares the arms within each repetition.
  If the arms are from two runs, it compares their medians, and is omitted if the machines or the work differ.
* **Targets:** "≥ 2 × Kafka Connect" means at least twice as good. **LOST** marks a figure worse than Kafka Connect's,
  and **missed** a missed target. "none" means that the arm has no such figure, or failed.
`

// report returns all figures with their targets and runs, for -report.
func (r *results) report() string {
	runs := newTable("Run", "Date (UTC)", "Commit", "Machine", "Command", "CPU used by other processes (median)")
	for i, run := range r.runs() {
		runs.add(fmt.Sprint(i+1), run.Date, run.Commit, run.Machine, "`"+run.Command+"`", run.Others)
	}
	return fmt.Sprintf("# Benchmark report\n\n## Headline\n\n%s\n## Method\n\n%s%s\n## Runs\n\n%s",
		r.headline(), method()+reportLegend, r.sections(), runs)
}

// headline returns the table of the headline figures, and names their runs.
func (r *results) headline() string {
	t := newTable("", "Kafka Connect", "Troupe", "Troupe is better by")
	var runs []string
	for _, h := range headline {
		if !r.has(h.row) {
			continue
		}
		ms := rowOf(h.row).metrics
		m := ms[slices.IndexFunc(ms, func(m metric) bool { return m.name == h.metric })]
		t.add(withUnit(h.title, m.unit), cell(r.values(h.row, armConnect, m.name)),
			cell(r.values(h.row, armTroupe, m.name)), r.advantage(h.row, m))
		if run := r.runOf(h.row); !slices.Contains(runs, run) {
			runs = append(runs, run)
		}
	}
	origin := "These figures are from different runs, which the tables below name."
	if len(runs) == 1 && !strings.Contains(runs[0], ",") {
		origin = fmt.Sprintf("All of these figures are from run %s.", runs[0])
	}
	return fmt.Sprintf("%s\n%s `go run ./bench -rows headline` measures them in one run.\n", t, origin)
}

// method returns how all rows are measured, as a Markdown list.
func method() string {
	return fmt.Sprintf(`* **Broker:** one node of Apache Kafka 4.1.0 with %[1]s-Xmx1G%[1]s, on the same machine. A topic has one partition and no compression, and a source's topic is absent at the start.
* **Kafka Connect:** 4.1.0 in distributed mode, with %[1]s%[2]s%[1]s.
* **Troupe:** %[1]stroupe distributed%[1]s, with the same worker properties and connectors.
* **Work:** the file rows move %[3]d lines of %[4]d bytes. The sides alternate within a run; some pairs are from two runs.
* **Time and CPU** count from the POST of the connector to the last record at the destination, whose content is then checked. CPU is the user and system time of the worker's process. Peak memory is VmHWM; 1 MB is 10^6 bytes.
* **Memory:** Troupe's figures omit 20 to 40 MB of program pages, except for the idle worker and other rows measured since 27 December 2026.
`, "`", strings.Join(kafkatest.ConnectJVM(), " "), defaultLines, lineLength)
}

// has reports whether any arm of a row has run.
func (r *results) has(row string) bool { return r.runOf(row) != "" }

// sections returns a section for each subject that has figures.
func (r *results) sections() string {
	var b strings.Builder
	for _, s := range subjects {
		var measured []row
		for _, key := range s.rows {
			if r.has(key) {
				measured = append(measured, rowOf(key))
			}
		}
		if len(measured) == 0 {
			continue
		}
		var figures string
		switch {
		case measured[0].table != nil:
			figures = measured[0].table(r, measured[0])
		case s.throughput:
			figures = r.throughputTable(measured) + "\n" + sharedTargets(measured)
		default:
			figures = r.metricTable(measured, s.omit)
		}
		fmt.Fprintf(&b, "\n## %s\n", s.title)
		for _, part := range []string{s.intro, figures, r.notes(measured)} {
			if part != "" {
				b.WriteString("\n" + strings.TrimSpace(part) + "\n")
			}
		}
	}
	return b.String()
}

// metricTable has a line for each metric of the rows.
func (r *results) metricTable(rows []row, omit []string) string {
	t := newTable("Work", "Measure", "Kafka Connect", "Troupe", "Troupe is better by", "Target", "Run")
	for _, row := range rows {
		work, run := row.label(), r.runOf(row.key)
		for _, m := range row.metrics {
			if slices.Contains(omit, m.name) && r.flag(row.key, m) == "" {
				continue
			}
			t.add(work, withUnit(m.title, m.unit), cell(r.values(row.key, armConnect, m.name)),
				cell(r.values(row.key, armTroupe, m.name)), r.advantage(row.key, m), r.targetCell(row.key, m), run)
			work, run = "", ""
		}
	}
	return t.String()
}

// throughputTable has a line for each row.
func (r *results) throughputTable(rows []row) string {
	t := newTable("Work", "Kafka Connect, thousand records/s", "Troupe", "Troupe is faster by", "Bare client",
		"CPU s per million: Kafka Connect / Troupe", "Peak MB: Kafka Connect / Troupe", "Run")
	for _, row := range rows {
		rate := row.metrics[0]
		both := func(m metric) string {
			theirs := middle(r.values(row.key, armConnect, m.name))
			if theirs == "" {
				theirs = "–"
			}
			return strings.TrimSpace(theirs + " / " + middle(r.values(row.key, armTroupe, m.name)) + " " + r.flag(row.key, m))
		}
		t.add(row.label(), cell(r.values(row.key, armConnect, rate.name)),
			strings.TrimSpace(cell(r.values(row.key, armTroupe, rate.name))+" "+r.flag(row.key, rate)),
			r.advantage(row.key, rate), middle(r.values(row.key, armBare, rate.name)),
			both(row.metrics[1]), both(row.metrics[2]), r.runOf(row.key))
	}
	return t.String()
}

// comparison is the report of -baseline.
func (r *results) comparison() string {
	t := newTable("Row", "Measure", "Baseline", "Troupe", "Troupe is better by")
	for _, row := range rows {
		for _, m := range row.metrics {
			if before := cell(r.values(row.key, armBaseline, m.name)); before != "" {
				t.add(row.key, withUnit(m.title, m.unit), before, cell(r.values(row.key, armTroupe, m.name)),
					ratioCell(r.ratios(row.key, m, armTroupe, armBaseline)))
			}
		}
	}
	return fmt.Sprintf("\nThe baseline is commit %s, and Troupe is commit %s.\n\n%s",
		commitOf(r.s.baseline), commitOf(r.s.troupe), t)
}

func (r row) label() string { return fmt.Sprintf("%s (`%s`)", r.title, r.key) }

func withUnit(title, unit string) string { return strings.TrimSuffix(title+", "+unit, ", ") }

// advantage returns the median ratio of Troupe to Kafka Connect.
func (r *results) advantage(row string, m metric) string {
	if ratio := middle(r.ratios(row, m, armTroupe, armConnect)); ratio != "" {
		return ratio + " ×"
	}
	return ""
}

// flag returns a mark for a figure that failed, lost or missed a target, and otherwise "".
func (r *results) flag(row string, m metric) string {
	switch verdict := r.verdict(row, m); {
	case strings.HasPrefix(verdict, "**no**"):
		return "**missed**"
	case verdict == "yes":
		return ""
	default:
		return verdict
	}
}

// statedTargets returns the targets of a metric, without the one that the method states for all.
func (m metric) statedTargets() string {
	var texts []string
	for _, t := range m.targets {
		if t.kind != betterConnect {
			texts = append(texts, t.text(m))
		}
	}
	return strings.Join(texts, ", ")
}

func (r *results) targetCell(row string, m metric) string {
	return strings.TrimSpace(m.statedTargets() + " " + r.flag(row, m))
}

// byText groups the keys of rows by the texts that apply to them, in the order of first appearance.
func byText(rows []row, textsOf func(row) []string) (texts []string, keys map[string][]string) {
	keys = map[string][]string{}
	for _, row := range rows {
		for _, text := range textsOf(row) {
			if keys[text] == nil {
				texts = append(texts, text)
			}
			keys[text] = append(keys[text], "`"+row.key+"`")
		}
	}
	return texts, keys
}

// sharedTargets lists the targets of a throughput table.
func sharedTargets(rows []row) string {
	texts, keys := byText(rows, func(row row) (texts []string) {
		for _, m := range row.metrics {
			if targets := m.statedTargets(); targets != "" {
				texts = append(texts, m.title+" "+targets)
			}
		}
		return texts
	})
	var b strings.Builder
	for _, text := range texts {
		if len(keys[text]) < len(rows) {
			text += ", for " + strings.Join(keys[text], ", ")
		}
		fmt.Fprintf(&b, "* Target: %s.\n", text)
	}
	return b.String()
}

// notes returns the rows' notes and failures.
func (r *results) notes(rows []row) string {
	texts, keys := byText(rows, func(row row) []string {
		var texts []string
		if row.note != "" {
			texts = append(texts, row.note)
		}
		for _, arm := range allArms {
			if f := r.figures[row.key+"/"+arm]; f != nil {
				for _, why := range slices.Compact(slices.Clone(f.Failed)) {
					texts = append(texts, armTitles[arm]+" failed: "+why)
				}
			}
		}
		return texts
	})
	var b strings.Builder
	for _, text := range texts {
		if len(keys[text]) < len(rows) {
			b.WriteString(strings.Join(keys[text], ", ") + ": ")
		}
		b.WriteString(text + "\n\n")
	}
	return b.String()
}
