package manage

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/redact"
)

// copyOptions are the flags of troupe copy.
type copyOptions struct {
	request            cluster.CopyRequest
	sourceSet, sinkSet []string
	dryRun, verify     bool
}

func copyCommand() *command {
	o := &copyOptions{}
	return &command{name: "copy", args: "SOURCE-URL TARGET-URL [TABLE ...] --name NAME", least: 2, most: -1,
		help: "keep the tables of one database equal to those of another", showsErrors: true,
		run: o.run, flags: o.flags, complete: oneOf()}
}

func (o *copyOptions) flags(fs *pflag.FlagSet, c *call) {
	r := &o.request
	fs.StringVar(&r.Name, "name", "", "create the connectors `NAME`-source and NAME-sink")
	fs.StringVar(&r.SourcePassword, "source-password", "", "a config provider's `REFERENCE`, or - for standard input")
	fs.StringVar(&r.TargetPassword, "target-password", "", "a config provider's `REFERENCE`, or - for standard input")
	fs.StringVar(&r.Registry, "registry", "", "use Avro with the schema registry at `URL`")
	fs.BoolVar(&r.AllowRows, "allow-rows", false, "accept target tables that have rows")
	fs.StringArrayVar(&o.sourceSet, "source-set", nil, "give the source connector the setting `KEY=VALUE`")
	fs.StringArrayVar(&o.sinkSet, "sink-set", nil, "give the sink connector the setting `KEY=VALUE`")
	fs.BoolVar(&o.dryRun, "dry-run", false, "print the checks, the DDL and the connectors, and change nothing")
	fs.BoolVar(&o.verify, "verify", false, "after the snapshot, compare every row with the source")
	fs.BoolVar(&c.nowait, "no-wait", false, "don't wait for the snapshot")
	fs.DurationVar(&c.wait, "wait", copyPatience, "give up when the copy is blocked for `DURATION`")
}

func (o *copyOptions) run(ctx context.Context, c *call) (err error) {
	r := &o.request
	if r.Name == "" {
		return wrong("troupe copy needs --name NAME, which names its connectors and topics")
	}
	if o.verify && (o.dryRun || c.nowait) {
		return wrong("--verify excludes --dry-run and --no-wait")
	}
	r.Source, r.Target, r.Tables = c.args[0], c.args[1], c.args[2:]
	if o.verify && strings.HasPrefix(strings.ToLower(r.Target), "iceberg+") {
		return wrong("--verify cannot read Iceberg tables; compare them with a query engine")
	}
	if r.SourceSettings, err = settingsOfFlag("--source-set", o.sourceSet); err != nil {
		return err
	}
	if r.SinkSettings, err = settingsOfFlag("--sink-set", o.sinkSet); err != nil {
		return err
	}
	plan, err := o.plan(ctx, c)
	if err != nil {
		return err
	}
	if err := o.printPlan(c, plan); err != nil {
		return err
	}
	if n := len(plan.Problems); n > 0 {
		return &Exit{exitTrouble, errtext.Count(n, "problem") + "; nothing was changed"}
	} else if o.dryRun {
		return nil
	}
	var started cluster.CopyPlan
	if err := c.do(ctx, http.MethodPost, "/copies", r, &started); err != nil {
		return err
	}
	if c.output != "table" { // standard output has only the plan
		c.Out, c.Screen = c.Err, false
	}
	fmt.Fprintf(c.Out, "Copying %s with the connectors %s and %s.\n", errtext.Count(len(started.Tables), "table"),
		r.Name+cluster.CopySourceSuffix, r.Name+cluster.CopySinkSuffix)
	err = newCopyWatch(c, r.Name, started.Tables).run(ctx)
	if ctx.Err() != nil {
		fmt.Fprintln(c.Err, "The copy continues. Run the command again to wait for it.")
	}
	if err == nil && o.verify {
		c.output = "table" // standard output has only the plan
		return c.verify(ctx, r.Name+cluster.CopySinkSuffix, verify.Request{})
	}
	return err
}

func settingsOfFlag(flag string, pairs []string) (map[string]string, error) {
	settings := map[string]string{}
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || key == "" {
			return nil, wrong("%s takes KEY=VALUE", flag)
		}
		settings[key] = value
	}
	return settings, nil
}

// plan has the node check the request. On a terminal, it asks once for the password of a server that refuses the login.
func (o *copyOptions) plan(ctx context.Context, c *call) (*cluster.CopyPlan, error) {
	sides := []string{cluster.CopySource, cluster.CopyTarget}
	passwords := []*string{&o.request.SourcePassword, &o.request.TargetPassword}
	wanted := []bool{*passwords[0] == "-", *passwords[1] == "-"}
	c.In = bufio.NewReader(c.In) // both prompts share its buffer
	for first := true; ; first = false {
		for i, side := range sides {
			if !wanted[i] {
				continue
			}
			password, err := c.askPassword("Password of the " + side)
			if err != nil && password == "" {
				return nil, fmt.Errorf("reading the password of the %s: %w", side, err)
			}
			*passwords[i] = password
		}
		var plan cluster.CopyPlan
		err := c.do(ctx, http.MethodPost, "/copies/plan", o.request, &plan)
		if isStatus(err, http.StatusNotFound) {
			return nil, wrong("this node's version cannot copy databases. Use an upgraded node")
		}
		for i, side := range sides {
			wanted[i] = *passwords[i] == "" && slices.ContainsFunc(plan.Problems, func(p cluster.CopyProblem) bool {
				return p.Side == side && p.Cause == advice.Authentication
			})
		}
		if !first || !c.Terminal || !slices.Contains(wanted, true) {
			return &plan, err
		}
	}
}

// printPlan prints the result of the checks. That of a dry run is a file for troupe apply, with the rest as comments.
func (o *copyOptions) printPlan(c *call, plan *cluster.CopyPlan) error {
	if c.output != "table" {
		t := &table{values: plan}
		for _, one := range plan.Tables {
			t.names = append(t.names, one.Name)
		}
		return c.print(t)
	}
	line := func(text string) {
		if o.dryRun {
			text = "# " + text
		}
		fmt.Fprintln(c.Out, c.filter.line(text))
	}
	for _, t := range plan.Skipped {
		line("Not copied: " + t.Reason)
	}
	for _, p := range plan.Problems {
		line("Problem with the " + p.Side + ": " + p.Message)
	}
	if len(plan.Problems) > 0 {
		return nil
	}
	line("Both servers pass the checks.")
	for _, note := range plan.Notes {
		line(note)
	}
	if !o.dryRun {
		return nil
	}
	for _, statement := range plan.DDL {
		for text := range strings.SplitSeq(statement+";", "\n") {
			line("  " + text)
		}
	}
	if redact.IsMasked(fmt.Sprint(plan.Connectors)) {
		line("Before troupe apply, replace each " + redact.Hidden + " with a config provider's reference.")
	}
	c.output = "yaml"
	for _, config := range plan.Connectors {
		fmt.Fprintln(c.Out, "---")
		if err := c.encodeRaw(config); err != nil { // the node has hidden the secrets
			return err
		}
	}
	return nil
}
