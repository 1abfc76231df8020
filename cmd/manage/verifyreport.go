package manage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/errtext"
)

// shownRows bounds the rows of a report on a terminal. A pipe or a file gets all of them.
const shownRows = 50

// printVerification prints a run that has ended, and returns the error for its exit code.
func (c *call) printVerification(run *cluster.Verification) error {
	if run.State == verify.StateNone {
		return wrong("%s has not been verified with its present configuration", run.Name)
	}
	if err := c.print(targetTable(run)); err != nil {
		return err
	}
	if c.output == "table" {
		c.printRows(run.Rows)
		for _, line := range slices.Concat([]string{""}, limitsOf(run), c.verdictOf(run)) {
			fmt.Fprintln(c.Out, c.filter.line(line))
		}
	}
	switch run.State {
	case verify.StateEqual:
		return nil
	case verify.StateDifferent:
		return trouble
	}
	return wrong("the run is incomplete: %s", strings.TrimSuffix(run.Reason+": "+run.Error, ": "))
}

func totalOf(run *cluster.Verification) verify.Counts {
	total := verify.Counts{}
	for _, t := range run.Targets {
		for result, n := range t.Counts {
			total[result] += n
		}
	}
	return total
}

// targetTable has a row for each target, and a column for each result that occurs. Its names are the unequal targets.
func targetTable(run *cluster.Verification) *table {
	t, total := &table{values: run, right: map[int]bool{}}, totalOf(run)
	if len(run.Targets) == 0 {
		return t
	}
	results := slices.DeleteFunc(slices.Clone(verify.Results), func(r verify.Result) bool {
		return r != verify.Equal && total[r] == 0
	})
	t.head = []string{"TARGET", "RESULT"}
	for _, result := range results {
		t.right[len(t.head)], t.head = true, append(t.head, strings.ToUpper(string(result)))
	}
	for _, target := range run.Targets {
		row := []string{target.Name, string(target.State)}
		for _, result := range results {
			row = append(row, errtext.Number(target.Counts[result]))
		}
		if t.add(row...); target.State != verify.StateEqual {
			t.names = append(t.names, target.Name)
		}
	}
	return t
}

func (c *call) printRows(rows []verify.Row) {
	if len(rows) == 0 {
		return
	}
	t, shown := &table{head: []string{"TARGET", "KEY", "RESULT", "STAGE", "DETAILS"}}, len(rows)
	if c.Screen {
		shown = min(shown, shownRows)
	}
	for _, row := range rows[:shown] {
		t.add(row.Target, c.fit(row.Key, 80), string(row.Result), orDash(row.Stage), detailsOf(row))
	}
	fmt.Fprintln(c.Out)
	if t.write(c); shown < len(rows) {
		fmt.Fprintf(c.Out, "and %d more; --last prints all rows to a pipe or a file\n", len(rows)-shown)
	}
}

func detailsOf(row verify.Row) string {
	var parts []string
	add := func(applies bool, text string) {
		if applies {
			parts = append(parts, text)
		}
	}
	at := row.Record
	add(row.Repaired, "repaired")
	add(len(row.Columns) > 0, "differs in "+strings.Join(row.Columns, ", "))
	add(at.Topic != "", fmt.Sprintf("last record %s-%d at offset %d", at.Topic, at.Partition, at.Offset))
	add(row.Letter != "", "dead letter "+row.Letter)
	add(row.Obstacle != "", row.Obstacle)
	return strings.Join(parts, "; ")
}

// limitsOf lists the parts of the copy that a run has not compared.
func limitsOf(run *cluster.Verification) []string {
	lines := slices.Concat(run.Refused, run.Notes)
	for _, t := range run.Targets {
		add := func(format, detail string) {
			if detail != "" {
				lines = append(lines, t.Name+": "+fmt.Sprintf(format, detail))
			}
		}
		add("these columns were ignored: %s.", strings.Join(t.Ignored, ", "))
		add("these columns round values: %s.", strings.Join(t.Rounded, ", "))
		add("values were not compared, because %s.", t.ValuesSkipped)
		add("extra rows were not searched, because %s.", t.ExtrasSkipped)
		add("%s; such rows changed during every comparison.", t.Counts.Describe(verify.Busy))
		add("%s; the source lacks such rows, and the pipeline deletes none.", t.Counts.Describe(verify.Kept))
	}
	return lines
}

func (c *call) verdictOf(run *cluster.Verification) []string {
	total, subject := totalOf(run), "The copy"
	if len(run.Tables) > 0 {
		subject += " of " + strings.Join(run.Tables, ", ")
	}
	switch run.State {
	case verify.StateEqual:
		return []string{fmt.Sprintf("%s is equal as of %s: %s compared in %s.", subject, c.clock(run.Started),
			errtext.Counted(run.Read, "row", "rows"), seconds(run.Ended.Sub(run.Started).Seconds())),
			"It holds what the pipeline would write now. That does not prove its transforms and conversions right."}
	case verify.StateDifferent:
		lines := []string{fmt.Sprintf("%s differs as of %s: %s.", subject, c.clock(run.Started),
			total.Describe(verify.Differences...))}
		if run.Reason != "" {
			lines = append(lines, "More rows may differ: "+run.Reason+".")
		}
		return append(lines, repairHints(run)...)
	}
	return nil
}

func repairHints(run *cluster.Verification) (lines []string) {
	has := func(obstacle string) bool {
		return slices.ContainsFunc(run.Rows, func(row verify.Row) bool {
			return row.Obstacle == obstacle && !row.Repaired && row.Result != verify.Busy
		})
	}
	var flags []string
	for _, name := range run.Tables {
		flags = append(flags, "--table", name)
	}
	command := func(more ...string) string { return commandLine("verify", run.Name, nil, slices.Concat(flags, more)) }
	if has("") {
		lines = append(lines, "To repair it: "+command("--repair"))
	}
	if has(verify.NeedsForce) {
		lines = append(lines, "To delete the extra rows, if the source is right: "+command("--repair", "--force"))
	}
	return lines
}
