package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

const pageIntro = `# Benchmark results

A pair of figures is **Kafka Connect 4.1 / Troupe** on the same work, and a single figure is Troupe's.
Figures are medians. The column *Row* has the row's name and its number of repetitions.
† means that other processes used over 10 %% of the CPU during part of the run, so compare with care.
‡ means that at least one side did not run on the first of the [machines](#method).

%[1]sgo run ./bench -rows NAME%[1]s measures a row, and rewrites this page and [%[2]s](%[2]s).
%[1]sgo run ./bench -report%[1]s prints all stored figures with their ranges, methods, commands and commits.
`

// page returns the results page, which has the main figures of the report. dataName is the name of its data file.
func (r *results) page(dataName string) string {
	var b strings.Builder
	fmt.Fprintf(&b, pageIntro, "`", dataName)
	section := func(title, figures, note string) {
		if figures != "" {
			fmt.Fprintf(&b, "\n## %s\n\n%s\n", title, strings.TrimSpace(figures+"\n"+note))
		}
	}
	for _, e := range excerpts {
		section(e.title, r.excerptTable(e), e.note)
	}
	section("Where Troupe is worse", r.worseTable(), "")
	section("Method", "* **Machines:** "+strings.Join(r.machines(), "; ")+".\n"+method(), "")
	return b.String()
}

func (r *results) excerptTable(e excerpt) string {
	t := newTable(slices.Concat([]string{"Work"}, e.columns, []string{"Row"})...)
	for _, l := range e.lines {
		if !r.has(l.row) {
			continue
		}
		cells := []string{l.title}
		for _, name := range strings.Fields(l.metrics) {
			cells = append(cells, r.pair(l.row, name))
		}
		t.add(append(cells, r.conditions(l.row))...)
	}
	return t.String()
}

// pair returns the medians of one entry of [excerptLine.metrics].
func (r *results) pair(row, name string) string {
	if r.hasFailed(row) {
		return "failed"
	}
	theirs := middle(r.values(row, armConnect, name))
	if other, own, ok := strings.Cut(name, "/"); ok {
		theirs, name = middle(r.values(row, armTroupe, other)), own
	}
	ours := cmp.Or(middle(r.values(row, armTroupe, name)), "–")
	if theirs == "" {
		return ours
	}
	return theirs + " / " + ours
}

// worseTable lists every metric in which Kafka Connect is better, whether or not an excerpt has it.
func (r *results) worseTable() string {
	t := newTable("Measure", "Result", "Row")
	for _, row := range rows {
		for _, m := range row.metrics {
			if ratio, _, _, ok := spread(r.ratios(row.key, m, armTroupe, armConnect)); ok && ratio < 1 {
				t.add(withUnit(m.title, m.unit), r.pair(row.key, m.name), r.conditions(row.key))
			}
		}
	}
	return t.String()
}

// conditions returns a row's name, the lowest number of repetitions of its arms, and the marks of pageIntro.
func (r *results) conditions(row string) string {
	var reps int
	var busy, machine string
	for _, arm := range []string{armConnect, armTroupe} {
		f := r.figures[row+"/"+arm]
		if f == nil {
			continue
		}
		reps = min(cmp.Or(reps, len(f.Reps)), len(f.Reps))
		if strings.Contains(f.Run.Others, notQuiet) {
			busy = "†"
		}
		if f.Run.Machine != r.machines()[0] {
			machine = "‡"
		}
	}
	return fmt.Sprintf("`%s` %d%s%s", row, reps, busy, machine)
}

// machines returns the machines of the runs, in the order of their first use.
func (r *results) machines() (all []string) {
	for _, run := range r.runs() {
		if !slices.Contains(all, run.Machine) {
			all = append(all, run.Machine)
		}
	}
	return all
}
