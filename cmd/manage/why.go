package manage

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/redact"
)

func why(ctx context.Context, c *call) error {
	names, err := c.names(ctx, c.args)
	if err != nil {
		return err
	}
	var found []*cluster.Explanation
	var outcome error
	for _, name := range names {
		e, err := c.explain(ctx, name)
		if err != nil {
			return err
		}
		if found = append(found, e); e.State == failed || c.strict && !e.Healthy {
			outcome = trouble
		}
	}
	switch c.output {
	case "json", "yaml":
		if err := c.encode(found); err != nil {
			return err
		}
	case "name":
		for _, e := range found {
			if e.State != running || !e.Healthy {
				fmt.Fprintln(c.Out, e.Name)
			}
		}
	default:
		for i, e := range found {
			if i > 0 {
				fmt.Fprintln(c.Out)
			}
			printExplanation(c, e)
		}
		if v, err := c.view(ctx); err == nil { // the diagnosis is complete without it
			printClusterProblems(c, v)
		}
	}
	return outcome
}

func printExplanation(c *call, e *cluster.Explanation) {
	line := fmt.Sprintf("%s is %s.", e.Name, e.Health)
	if len(e.Reasons) == 0 {
		line += " " + e.Summary
	}
	fmt.Fprintln(c.Out, c.filter.line(strings.TrimSpace(line)))
	for i := range e.Reasons {
		if r := &e.Reasons[i]; r.Health != cluster.HealthIncomplete { // that reason repeats the first loss
			printReason(c, e.Name, r)
		}
	}
	printFindings(c, e)
	for _, note := range e.Notes {
		fmt.Fprintf(c.Out, "  %s\n", c.filter.line(note))
	}
	for _, w := range e.Warnings {
		if w.Finding == "" {
			fmt.Fprintf(c.Out, "  Warning: %s\n", c.filter.line(w.Message))
		}
	}
	if len(e.Silent) > 0 {
		fmt.Fprintf(c.Out, "  These nodes did not report their tasks: %s\n", strings.Join(e.Silent, ", "))
	}
}

func printReason(c *call, name string, r *cluster.Reason) {
	who := "The connector"
	if r.Task != nil {
		who = fmt.Sprintf("Task %d", *r.Task)
	}
	if r.Worker != "" {
		who += " on " + r.Worker
	}
	if r.Since != nil {
		who += ", since " + c.clock(*r.Since)
	}
	fmt.Fprintf(c.Out, "  %s: %s\n", who, c.filter.line(r.What))
	detail := func(label, text string) {
		if text != "" {
			fmt.Fprintf(c.Out, "    %-8s %s\n", label, c.filter.line(text))
		}
	}
	if f := r.Of; f != nil {
		if f.Stage != "" {
			detail("stage", fmt.Sprintf("%s (%s)", f.Stage, f.Class))
		}
		detail("setting", f.Setting)
		detail("record", f.Record)
		detail("value", f.Sample)
	}
	if r.NextAt != nil {
		detail("next", "retry at "+c.clock(*r.NextAt))
	} else {
		detail("next", r.Next)
	}
	if len(r.Cures) == 0 {
		detail("do", r.Do)
	}
	label := "do"
	for _, cure := range r.Cures {
		detail(label, cure.Text)
		label = "or"
		if command := cureCommand(name, cure); command != "" {
			// Its values are already masked. The filter would also hide the placeholder in password=VALUE.
			fmt.Fprintf(c.raw, "             %s\n", redact.Printable(command))
		}
	}
}

// placeholder stands for a value that the user supplies. set refuses it.
const placeholder = "VALUE"

// cureCommand returns the command line that carries out a cure, or "" if there is none.
func cureCommand(name string, cure advice.Cure) string {
	var args, flags []string
	verb := string(cure.Action)
	switch cure.Action {
	case advice.ActionSet, advice.ActionEdit:
		verb = "set"
		for _, key := range slices.Sorted(maps.Keys(cure.Settings)) {
			args = append(args, key+"="+redact.Value(key, cure.Settings[key], false))
		}
		for _, key := range cure.Edit {
			args = append(args, key+"="+placeholder)
		}
		for _, key := range cure.Unset {
			flags = append(flags, "--unset", key)
		}
		if args == nil && flags == nil {
			return ""
		}
	case advice.ActionReplay:
		verb, flags = "dlq", []string{"--replay"}
	case advice.ActionRepair:
		verb, flags = "verify", []string{"--repair"}
	case advice.ActionDiscard:
		verb, args, flags = "dlq", cure.Letters, []string{"--discard"}
	case advice.ActionDismiss:
		args = []string{cure.Finding}
	case advice.ActionSnapshot:
		verb = "snapshot start"
		for _, table := range cure.Tables {
			args = append(args, regexp.QuoteMeta(table))
		}
	case advice.ActionResetOffsets:
		return commandLine("stop", name, nil, nil) + " && " + commandLine("offsets reset", name, nil, nil) + " && " +
			commandLine("resume", name, nil, nil)
	case advice.ActionNodes:
		return "troupe nodes"
	case advice.ActionRestart, advice.ActionResume, advice.ActionTap, advice.ActionLogs:
	default:
		return ""
	}
	return commandLine(verb, name, args, flags)
}

// commandLine returns a command about one connector, quoted for a shell.
func commandLine(verb, name string, args, flags []string) string {
	command := strings.Fields("troupe " + verb)
	args = append([]string{name}, args...)
	words := slices.Concat(command, args, flags)
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		words = slices.Concat(command, flags, []string{"--"}, args)
	}
	for i, word := range words {
		words[i] = shellQuote(word)
	}
	return strings.Join(words, " ")
}

// shellQuote quotes a word for a POSIX shell if it needs quotes.
func shellQuote(word string) string {
	if regexp.MustCompile(`^[\w./-][\w@%+=:,./-]*$`).MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
