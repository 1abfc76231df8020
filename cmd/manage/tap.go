package manage

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/actors/pipeline"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/retry"
)

func tapFlags(fs *pflag.FlagSet, c *call) {
	fs.IntVar(&c.count, "count", 0, "exit after `N` samples (default never)")
	fs.BoolVar(&c.unmask, "unmask", false, "show the real values; the audit log records it")
}

// tap prints samples of a connector's records as they come.
func tap(ctx context.Context, c *call) error {
	name, shown, silent := c.args[0], 0, ""
	seen := make(map[string]bool)
	path := at(name) + "/tap"
	if c.unmask {
		path += "?unmask=true"
	}
	for round := 0; ; round++ {
		var t cluster.Tapped
		if err := c.get(ctx, path, &t); err != nil && ctx.Err() == nil {
			return err
		}
		if round == 0 && t.Masked && c.output == "table" {
			fmt.Fprintln(c.Err, "Values are masked: letters as x, digits as 9. --unmask shows them.")
		}
		if now := strings.Join(t.Silent, ", "); now != silent {
			if silent = now; now != "" {
				fmt.Fprintf(c.Err, "No answer from %s: records of the tasks there are missing.\n", now)
			}
		}
		before := seen
		if silent == "" { // else a node may come back with what was shown
			seen = make(map[string]bool)
		}
		for _, s := range t.Samples {
			known := before[s.ID]
			if seen[s.ID] = true; known {
				continue
			}
			if err := c.printSample(s); err != nil {
				return err
			}
			if shown++; shown == c.count {
				return nil
			}
		}
		if round == 2 && shown == 0 {
			fmt.Fprintln(c.Err, "Waiting for records. If none come, troupe why says what holds the connector up.")
		}
		if !retry.Sleep(ctx, 500*time.Millisecond) {
			return nil
		}
	}
}

func (c *call) printSample(s *pipeline.Sample) error {
	if c.output == "yaml" {
		fmt.Fprintln(c.Out, "---")
	}
	t := &table{head: []string{"  STAGE", "TOPIC", "KEY", "VALUE"}, values: s, names: []string{c.filter.line(s.Record)}}
	if c.output == "table" {
		fmt.Fprintf(c.Out, "%s  task %d  %s\n", c.clock(s.At), s.Task, t.names[0])
	}
	for i := range s.Stages {
		st := &s.Stages[i]
		value := st.Value
		switch {
		case st.Then != "":
			value = strings.TrimSuffix(string(st.Then)+": "+st.Error, ": ")
		case st.Headers != "":
			value += "  headers " + st.Headers
		}
		t.add("  "+st.Stage, st.Topic, short(c.filter.line(st.Key), 40), value)
	}
	return c.print(t)
}
