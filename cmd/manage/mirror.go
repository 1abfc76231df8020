package manage

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/mirroring"
	"github.com/troupeio/troupe/internal/retry"
)

const mirrorArgs = "status [NAME] | cutover [NAME] | run FILE"

// mirrorOptions are the flags of troupe mirror cutover.
type mirrorOptions struct {
	mirroring.CutoverRequest
	timeout time.Duration
}

// mirrorCommand has status and cutover. Package cmd adds run.
func mirrorCommand() *command {
	var o mirrorOptions
	return &command{name: "mirror", args: mirrorArgs, least: 1, most: 2, showsErrors: true,
		help: "show a MirrorMaker flow, move its consumer groups, or run a MirrorMaker file", run: o.run,
		complete: func(ctx context.Context, c *call) ([]string, error) {
			if len(c.args) == 0 {
				return []string{"status", "cutover"}, nil
			}
			return connectorNames(ctx, c)
		},
		flags: func(fs *pflag.FlagSet, c *call) {
			waitFlags(fs, c)
			fs.StringSliceVar(&o.Groups, "groups", nil, "with cutover: move only these `GROUPS`, and keep copying")
			fs.BoolVar(&o.DryRun, "dry-run", false, "with cutover: check and translate, but change nothing")
			fs.BoolVar(&o.Force, "force", false, "with cutover: accept gaps, approximate offsets and a lost source")
			fs.DurationVar(&o.timeout, "timeout", 10*time.Minute, "with cutover: wait up to `DURATION` for the copy")
		}}
}

func (o *mirrorOptions) run(ctx context.Context, c *call) error {
	name := mirroring.Source
	if len(c.args) > 1 {
		name = c.args[1]
	}
	switch {
	case o.Groups != nil && len(o.Groups) == 0:
		return wrong("--groups is empty; omit it to move all groups")
	case c.args[0] == "cutover":
		return o.cutover(ctx, c, name)
	case c.args[0] != "status":
		return wrong("troupe mirror takes: mirror %s", mirrorArgs)
	case o.Groups != nil || o.DryRun || o.Force:
		return wrong("--groups, --dry-run and --force need: troupe mirror cutover NAME")
	}
	return mirrorStatus(ctx, c, name)
}

func mirrorStatus(ctx context.Context, c *call, name string) error {
	var s mirroring.Status
	if err := c.get(ctx, at(name)+"/mirror", &s); err != nil {
		return err
	}
	t := &table{head: []string{"TOPIC", "PARTITION", "COPY", "POSITION", "END", "LAG", "SECONDS", "GAPS"},
		right: map[int]bool{1: true, 3: true, 4: true, 5: true, 6: true, 7: true}, values: s}
	var problems []string
	for _, p := range s.Partitions {
		t.add(p.Topic, fmt.Sprint(p.Partition), p.RemoteTopic, fmt.Sprint(p.Position), fmt.Sprint(p.End),
			fmt.Sprint(p.Lag), fmt.Sprintf("%.1f", p.LagSeconds), strconv.Itoa(p.Gaps))
		if t.names = append(t.names, fmt.Sprintf("%s-%d", p.Topic, p.Partition)); p.Error != "" {
			problems = append(problems, t.names[len(t.names)-1]+": "+p.Error)
		}
	}
	if err := c.print(t); err != nil || c.output != "table" {
		return err
	}
	if len(s.Groups) > 0 {
		fmt.Fprintln(c.Out)
		groupTable(c, s.Groups).write(c)
	}
	printSection(c, "Not being copied", problems)
	printSection(c, "Gaps", s.Gaps)
	printSection(c, "ACLs that are not copied", s.ACLsNotCopied)
	printSection(c, "ACLs that only the target has", s.ACLsOnlyAtTarget)
	return nil
}

func groupTable(c *call, groups []mirroring.Group) *table {
	t := &table{head: []string{"GROUP", "COPY", "PARTITION", "SOURCE", "TRANSLATED", "TARGET", "MEMBERS", "STATE"},
		right: map[int]bool{2: true, 3: true, 4: true, 5: true}}
	for _, g := range groups {
		t.names = append(t.names, g.Name)
		for _, o := range g.Offsets {
			target, state := "-", string(o.Accuracy)
			if o.Target >= 0 {
				target = fmt.Sprint(o.Target)
			}
			if g.Moved {
				state = "moved"
			} else if !o.CheckpointTime.IsZero() {
				state = "checkpoint from " + errtext.Roughly(c.Now().Sub(o.CheckpointTime)) + " ago"
			}
			t.add(c.filter.line(g.Name), o.RemoteTopic, fmt.Sprint(o.Partition), fmt.Sprint(o.Source),
				fmt.Sprint(o.Translated), target, fmt.Sprintf("%d/%d", g.SourceMembers, g.TargetMembers), state)
		}
	}
	return t
}

func printSection(c *call, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(c.Out, "\n%s:\n", title)
	}
	for _, line := range lines {
		fmt.Fprintf(c.Out, "  %s\n", c.filter.line(line))
	}
}

func (o *mirrorOptions) cutover(ctx context.Context, c *call, name string) error {
	result, err := o.attempt(ctx, c, name)
	if err != nil {
		return err
	}
	t := groupTable(c, result.Groups)
	t.values = result
	if err := c.print(t); err != nil {
		return err
	}
	if c.output != "table" { // standard output has only the result
		c.Out, c.output = c.Err, "table"
	}
	printSection(c, "Problems", result.Problems)
	printSection(c, "Waiting for the copy", result.Waiting)
	switch {
	case len(result.Problems)+len(result.Waiting) > 0:
		return &Exit{exitTrouble, "the flow is not ready for the cutover; nothing was changed"}
	case o.DryRun:
		fmt.Fprintln(c.Out, "\nThe flow is ready for the cutover. Nothing was changed.")
		return nil
	}
	fmt.Fprintf(c.Out, "\n%s can continue at the target.\n", errtext.Count(len(result.Groups), "group"))
	if c.args = result.Stop; len(c.args) == 0 {
		return nil
	}
	return changeState(stopped)(ctx, c)
}

// attempt repeats the request while only the copy's lag stands in its way.
func (o *mirrorOptions) attempt(ctx context.Context, c *call, name string) (*mirroring.Cutover, error) {
	if len(o.Groups) == 0 {
		fmt.Fprintln(c.Err, "Checking for 10 s that the source gets no more records.")
	}
	for deadline := time.Now().Add(o.timeout); ; retry.Sleep(ctx, time.Second) {
		var result mirroring.Cutover
		err := c.do(ctx, http.MethodPost, at(name)+"/mirror/cutover", o.CutoverRequest, &result)
		if err != nil || o.DryRun || len(result.Problems) > 0 || len(result.Waiting) == 0 || time.Now().After(deadline) {
			return &result, err
		}
		fmt.Fprintln(c.Err, "Waiting:", c.filter.line(result.Waiting[0]))
	}
}

// selectFlow points the client at the port on which troupe mirror run serves a flow.
func (c *client) selectFlow(ctx context.Context, flow string) error {
	var ports map[string]int
	if err := c.get(ctx, "/mirror/flows", &ports); err != nil {
		return err
	}
	if len(ports) == 0 {
		return wrong("--flow needs a node of troupe mirror run")
	} else if ports[flow] == 0 {
		return wrong("--flow is %q, and the node runs %s. Quote the value, because a shell takes > as a redirection",
			flow, strings.Join(slices.Sorted(maps.Keys(ports)), ", "))
	}
	node, err := url.Parse(c.bases[0]) // the one that has responded
	if err == nil {
		node.Host = net.JoinHostPort(node.Hostname(), strconv.Itoa(ports[flow]))
		c.bases = []string{node.String()}
	}
	return err
}
