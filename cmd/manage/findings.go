package manage

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/redact"
)

func dismissCommand() *command {
	var req cluster.DismissRequest
	return &command{name: "dismiss", args: "NAME ID ...", least: 2, most: -1, complete: dismissArguments,
		help: "dismiss findings of a connector, by the IDs or codes that why shows",
		flags: func(fs *pflag.FlagSet, _ *call) {
			fs.BoolVar(&req.Always, "always", false, "also dismiss later findings with this code and subject")
			fs.BoolVar(&req.Undo, "undo", false, "show later findings again")
		},
		run: func(ctx context.Context, c *call) error { return dismiss(ctx, c, req) }}
}

func dismissArguments(ctx context.Context, c *call) (ids []string, err error) {
	if len(c.args) == 0 {
		return connectorNames(ctx, c)
	}
	e, err := c.explain(ctx, c.args[0])
	for _, f := range e.Findings {
		ids = append(ids, f.ID)
	}
	return ids, err
}

func dismiss(ctx context.Context, c *call, req cluster.DismissRequest) error {
	if req.Always && req.Undo {
		return wrong("--always and --undo exclude each other")
	}
	name := c.args[0]
	req.IDs = c.args[1:]
	var done cluster.Findings
	if err := c.do(ctx, http.MethodPost, at(name)+"/findings/dismiss", req, &done); err != nil {
		return err
	}
	if c.output == "json" || c.output == "yaml" {
		return c.encode(done)
	}
	for _, f := range done.Findings {
		if c.output == "name" {
			fmt.Fprintln(c.Out, f.ID)
		} else {
			fmt.Fprintf(c.Out, "%s  dismissed %s: %s\n", name, f.ID, c.filter.line(finding.Sentence(f.Finding)))
		}
	}
	for _, d := range done.Dismissals {
		switch {
		case c.output == "name":
		case req.Undo:
			fmt.Fprintf(c.Out, "%s  %s is no longer dismissed\n", name, c.filter.line(dismissed(d)))
		default:
			fmt.Fprintf(c.Out, "%s  %s stays dismissed; --undo takes that back\n", name, c.filter.line(dismissed(d)))
		}
	}
	return nil
}

// dismissed names the findings that a dismissal hides.
func dismissed(d finding.Dismissal) string {
	switch {
	case d.ID == d.Code:
		return "every finding with the code " + d.Code
	case d.Subject == "":
		return fmt.Sprintf("%s (%s)", d.Code, d.ID)
	}
	return fmt.Sprintf("%s of %s (%s)", d.Code, d.Subject, d.ID)
}

// printFindings prints each finding in one line, followed by its facts and its commands.
func printFindings(c *call, e *cluster.Explanation) {
	for _, f := range e.Findings {
		fmt.Fprintf(c.Out, "  Warning: %s\n", c.filter.line(finding.Line(f.Finding)))
		fmt.Fprintf(c.Out, "    %-8s %s\n", c.filter.line(string(f.Kind)), c.filter.line(c.factsOf(f)))
		if command := cureCommand(e.Name, f.Cure); command != "" {
			fmt.Fprintf(c.raw, "    %-8s %s\n", "do", redact.Printable(command))
		}
		command := cureCommand(e.Name, advice.Cure{Action: advice.ActionDismiss, Finding: f.ID})
		fmt.Fprintf(c.raw, "    %-8s %s\n", "dismiss", redact.Printable(command))
	}
	for _, d := range e.Dismissals {
		text := "Dismissed: " + dismissed(d)
		if d.User != "" {
			text += ", by " + d.User
		}
		fmt.Fprintf(c.Out, "  %s\n", c.filter.line(text))
	}
}

// factsOf returns the code, the count, the offsets and the times of a finding.
func (c *call) factsOf(f finding.Entry) string {
	facts := []string{f.Code}
	if f.Kind == finding.Loss || f.Count > 1 {
		facts = append(facts, fmt.Sprint("count ", f.Count))
	}
	if o := f.Offsets; o != nil && o.First == o.Last {
		facts = append(facts, fmt.Sprint("offset ", o.First))
	} else if o != nil {
		facts = append(facts, fmt.Sprintf("offsets %d to %d", o.First, o.Last))
	}
	if first, last := c.clock(f.First), c.clock(f.Last); f.Kind != finding.Loss {
		facts = append(facts, "since "+first)
	} else if first == last {
		facts = append(facts, "at "+first)
	} else {
		facts = append(facts, "first at "+first, "last at "+last)
	}
	return strings.Join(facts, ", ")
}

// findingCounts is the number of a connector's findings of each kind.
type findingCounts struct {
	Losses int `json:"losses"`
	Risks  int `json:"risks"`
}

func countFindings(e *cluster.Explanation) (n findingCounts) {
	for _, f := range e.Findings {
		if f.Kind == finding.Loss {
			n.Losses++
		} else {
			n.Risks++
		}
	}
	return n
}

// riskSummary describes the risks of a healthy connector in one line, or returns "" if it has none.
func riskSummary(e *cluster.Explanation) string {
	if !e.Healthy || len(e.Findings) == 0 {
		return ""
	}
	return errtext.Count(len(e.Findings), "risk") + ": " + finding.Sentence(e.Findings[0].Finding)
}

// savedFindings returns the findings and dismissals of a connector for an export, or nil if it has none.
func savedFindings(k *connector) *cluster.Findings {
	if k == nil || k.Health == nil {
		return nil
	}
	saved := &cluster.Findings{Findings: k.Health.Findings, Dismissals: k.Health.Dismissals}
	if len(saved.Findings)+len(saved.Dismissals) == 0 {
		return nil
	}
	saved.Dismissals = append([]finding.Dismissal{}, saved.Dismissals...)
	return saved
}

// restoreFindings stores the findings of an export, so that a moved connector with a loss does not look healthy.
func (im *importer) restoreFindings(ctx context.Context, k *savedConnector) error {
	if k.Findings == nil {
		return nil
	}
	err := im.do(ctx, http.MethodPost, at(k.Name)+"/findings", k.Findings, nil)
	if isStatus(err, http.StatusNotFound) {
		fmt.Fprintf(im.Err, "%s: this worker cannot store findings, so it does not show those of the export.\n", k.Name)
		return nil
	}
	if err != nil {
		return fmt.Errorf("storing its findings: %w", err)
	}
	return nil
}
