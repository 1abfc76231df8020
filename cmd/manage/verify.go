package manage

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/retry"
)

// verifyPatience is how long the command repeats a failing request for the progress.
const verifyPatience = 30 * time.Second

// verifyOptions are the flags of troupe verify.
type verifyOptions struct {
	request      verify.Request
	last, cancel bool
}

func verifyCommand() *command {
	o := &verifyOptions{}
	return &command{name: "verify", args: "SINK", least: 1, most: 1, showsErrors: true, run: o.run,
		help: "compare a sink's copy with its source, and repair it", complete: firstOnly(connectorNames),
		flags: func(fs *pflag.FlagSet, c *call) {
			fs.StringArrayVar(&o.request.Tables, "table", nil, "compare only the source table or target `NAME`")
			fs.BoolVar(&o.request.Repair, "repair", false, "have the source send the differing rows again")
			fs.BoolVar(&o.request.Force, "force", false, "with --repair: also delete more than a tenth of a table")
			fs.BoolVar(&c.nowait, "no-wait", false, "don't wait for the result")
			fs.BoolVar(&o.last, "last", false, "show the current or last run instead of starting one")
			fs.BoolVar(&o.cancel, "cancel", false, "stop the current run")
		}}
}

func (o *verifyOptions) run(ctx context.Context, c *call) (err error) {
	name, r := c.args[0], o.request
	switch {
	case r.Force && !r.Repair:
		return wrong("--force needs --repair")
	case o.last && o.cancel || (o.last || o.cancel) && (r.Repair || r.Tables != nil || c.nowait):
		return wrong("--last and --cancel each exclude the other flags of troupe verify")
	case o.cancel:
		err = c.do(ctx, http.MethodDelete, at(name)+"/verify", nil, nil)
	case o.last:
		err = c.awaitVerify(ctx, name, "")
	default:
		err = c.verify(ctx, name, r)
	}
	if isStatus(err, http.StatusNotFound) && !strings.Contains(err.Error(), "Connector "+name) {
		return wrong("this node, or the node that runs %s, has a version of Troupe that cannot verify", name)
	}
	return err
}

// verify starts a run, and prints its result. An interrupt cancels the run.
func (c *call) verify(ctx context.Context, name string, r verify.Request) error {
	var run cluster.Verification
	if err := c.do(ctx, http.MethodPost, at(name)+"/verify", r, &run); err != nil {
		return err
	}
	if c.nowait {
		fmt.Fprintln(c.Err, "Started. For the result: "+commandLine("verify", name, nil, []string{"--last"}))
		return nil
	}
	err := c.awaitVerify(ctx, name, run.ID)
	if ctx.Err() != nil {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), logInterval)
		defer cancel()
		_ = c.do(last, http.MethodDelete, at(name)+"/verify", nil, nil) // the interrupt is the error to report
	}
	return err
}

// awaitVerify prints the progress and the result of the run with an id, or of the latest run if id is "".
func (c *call) awaitVerify(ctx context.Context, name, id string) error {
	path := at(name) + "/verify?rows=true"
	for responded, logged := c.Now(), c.Now(); ; {
		var run cluster.Verification
		err := c.get(ctx, path, &run)
		if c.Screen {
			fmt.Fprint(c.raw, "\r\x1b[K")
		}
		progress := c.filter.line(describeProgress(&run))
		switch {
		case isStatus(err, http.StatusForbidden) && strings.HasSuffix(path, "true"): // a viewer gets the counts
			path = at(name) + "/verify"
		case err != nil && (id == "" || isStatus(err, http.StatusNotFound) || c.Now().Sub(responded) > verifyPatience):
			return err
		case err != nil: // the connector may be moving
		case id != "" && run.ID != id:
			return wrong("the run did not finish: its connector was changed or moved, or another run has started")
		case run.State != verify.StateRunning:
			return c.printVerification(&run)
		case c.Screen:
			fmt.Fprint(c.raw, c.fit(progress, 79))
		case c.Now().Sub(logged) >= logInterval:
			logged = c.Now()
			fmt.Fprintln(c.Err, progress)
		}
		if err == nil {
			responded = c.Now()
		}
		if !retry.Sleep(ctx, poll) {
			return ctx.Err()
		}
	}
}

func describeProgress(run *cluster.Verification) string {
	text := errtext.Number(run.Read)
	if run.Estimate > run.Read {
		text += " of ~" + errtext.Number(run.Estimate)
	}
	return text + " rows read; " + run.Activity
}
