package manage

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/namepattern"
	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/internal/topiclimit"
)

func diffFlags(fs *pflag.FlagSet, c *call) {
	fileFlags(fs, c)
	fs.StringArrayVar(&c.prune, "prune", nil, "also delete the connectors that match `PATTERN` and are in no file")
}

// plan lists the differences between the files and the cluster.
type plan struct {
	changes []change // one for each connector of the files
	pruned  []string // connectors that are in no file and match --prune
	others  []string // the remaining connectors that are in no file
}

// change compares one connector with its file.
type change struct {
	wanted
	review
	stored map[string]string // nil: the connector does not exist
	// oldState and newState are the requested states before and after. They are empty if the state stays.
	oldState, newState string
}

func (ch *change) isNew() bool { return ch.stored == nil }

func (ch *change) reconfigures() bool {
	return !ch.isNew() && len(changedKeys(ch.stored, ch.Config)) > 0
}

func stateName(s connectors.TargetState) string {
	if s == connectors.Started {
		return running
	}
	return s.String()
}

func makePlan(ctx context.Context, c *call) (*plan, error) {
	for _, pattern := range c.prune {
		if pattern == "" {
			return nil, wrong("--prune needs a pattern, such as 'orders-*' or '*'")
		}
		if err := namepattern.Check(pattern); err != nil {
			return nil, wrong("--prune: %v", err)
		}
	}
	files, err := readFiles(c)
	if err != nil {
		return nil, err
	}
	if len(c.prune) > 0 && len(files.gaps) > 0 {
		return nil, wrong("--prune could delete the connectors of %s, which was skipped; nothing was changed",
			strings.Join(files.gaps, ", "))
	}
	p := &plan{}
	inFiles := make(map[string]bool)
	for _, w := range files.connectors {
		ch, err := compare(ctx, c, w)
		if err != nil {
			return nil, err
		}
		p.changes, inFiles[w.Name] = append(p.changes, ch), true
	}
	existing, err := c.names(ctx, nil)
	for _, name := range existing {
		switch {
		case inFiles[name]:
		case slices.ContainsFunc(c.prune, func(pattern string) bool { return namepattern.Match(pattern, name) }):
			p.pruned = append(p.pruned, name)
		default:
			p.others = append(p.others, name)
		}
	}
	return p, err
}

func compare(ctx context.Context, c *call, w wanted) (ch change, err error) {
	ch.wanted = w
	if ch.review, err = reviewFile(ctx, c, w); err != nil {
		return ch, err
	}
	if err := c.get(ctx, at(w.Name)+"/config", &ch.stored); err != nil && !isStatus(err, http.StatusNotFound) {
		return ch, err
	}
	ch.Config = topiclimit.Keep(ch.stored, ch.Config)
	if ch.isNew() || w.State == nil {
		return ch, nil
	}
	status, err := c.rollout(ctx, w.Name)
	if now, want := targetState(status), stateName(*w.State); now != want {
		ch.oldState, ch.newState = now, want
	}
	return ch, err
}

// changedKeys returns the settings that differ between two configurations, sorted.
func changedKeys(old, new map[string]string) []string {
	keys := slices.Concat(slices.Collect(maps.Keys(old)), slices.Collect(maps.Keys(new)))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(key string) bool {
		before, had := old[key]
		after, has := new[key]
		return key == "name" || had == has && before == after
	})
}

// settingChanges returns a line for each setting that differs, with whole values and without secrets.
func settingChanges(old, new map[string]string, passwords map[string]bool) (lines []string) {
	for _, key := range changedKeys(old, new) {
		show := func(config map[string]string) string {
			value, ok := config[key]
			if !ok {
				return "(none)"
			}
			value = redact.ForEditor(passwords).Value(key, value)
			if value == "" || value != strings.TrimSpace(value) || value != redact.Printable(value) {
				return fmt.Sprintf("%q", value)
			}
			return value
		}
		before, after := show(old), show(new)
		if before == after {
			after += " (the secret differs)"
		}
		lines = append(lines, redact.Name(key)+"  "+before+" -> "+after)
	}
	return lines
}

func diff(ctx context.Context, c *call) error {
	p, err := makePlan(ctx, c)
	if err != nil {
		return err
	}
	var changed, created, same, invalid int
	for _, ch := range p.changes {
		switch {
		case len(ch.errors) > 0:
			invalid++
			fmt.Fprintf(c.Out, "! %s\n", ch.Name)
			printIndented(c, "    ", ch.errors)
		case ch.isNew():
			created++
			line := fmt.Sprintf("+ %s  %s", ch.Name, ch.Config["connector.class"])
			if state := ch.StartState(); state != nil && *state != connectors.Started {
				line += "  " + state.String()
			}
			fmt.Fprintln(c.Out, line)
		case ch.reconfigures() || ch.newState != "":
			changed++
			fmt.Fprintf(c.Out, "~ %s\n", ch.Name)
			if ch.reconfigures() {
				printIndented(c, "    ", settingChanges(ch.stored, ch.Config, c.passwords(ctx, ch.stored, ch.Config)))
			}
			if ch.newState != "" {
				fmt.Fprintf(c.Out, "    (state)  %s -> %s\n", ch.oldState, ch.newState)
			}
		default:
			if same++; len(ch.warnings) > 0 {
				fmt.Fprintf(c.Out, "= %s\n", ch.Name)
			}
		}
		printIndented(c, "    warning: ", ch.warnings)
	}
	printIndented(c, "- ", p.pruned)
	for _, name := range p.others {
		fmt.Fprintf(c.Out, "? %s  is in no file\n", name)
	}
	summary := fmt.Sprintf("%d to change, %d to create, %d the same, %d not valid", changed, created, same, invalid)
	if len(c.prune) > 0 {
		summary += fmt.Sprintf(", %d to delete", len(p.pruned))
	}
	fmt.Fprintln(c.Out, summary)
	if changed+created+invalid+len(p.pruned) > 0 {
		return trouble
	}
	return nil
}
