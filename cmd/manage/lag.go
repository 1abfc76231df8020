package manage

import (
	"context"
	"fmt"
	"time"

	"github.com/troupeio/troupe/restapi"
)

func lag(ctx context.Context, c *call) error {
	var l restapi.Lag
	if err := c.get(ctx, at(c.args[0])+"/lag", &l); err != nil {
		return err
	}
	if l.Type != "sink" && c.output == "table" {
		if l.Seconds == nil {
			fmt.Fprintln(c.Out, "A source: no record has come since its tasks were started.")
			return nil
		}
		fmt.Fprintf(c.Out, "A source: its newest record is %s old.\n", seconds(*l.Seconds))
		return nil
	}
	t := &table{head: []string{"TOPIC", "PARTITION", "DONE", "END", "BEHIND", "OLDEST"}, right: map[int]bool{1: true, 2: true, 3: true, 4: true, 5: true}, values: l}
	for _, p := range l.Partitions {
		done, behind, oldest := "-", "unknown", "unknown"
		if p.Committed != nil {
			done = fmt.Sprint(*p.Committed)
		}
		if p.Records != nil {
			behind = fmt.Sprint(*p.Records)
		}
		if behind == "0" {
			oldest = "-"
		} else if p.Seconds != nil {
			oldest = seconds(*p.Seconds)
		}
		t.add(p.Topic, fmt.Sprint(p.Partition), done, fmt.Sprint(p.End), behind, oldest)
		t.names = append(t.names, fmt.Sprintf("%s/%d", p.Topic, p.Partition))
	}
	return c.print(t)
}

func audit(ctx context.Context, c *call) error {
	var a restapi.Audit
	if err := c.get(ctx, at(c.args[0])+"/audit", &a); err != nil {
		return err
	}
	t := &table{head: []string{"PARTITION", "IN", "FILTERED", "FAILED", "ACKNOWLEDGED", "MISSING", "UNCOUNTED", "SINCE"}, right: map[int]bool{1: true, 2: true, 3: true, 4: true, 5: true, 6: true}, values: a}
	for _, p := range a.Partitions {
		since := "-"
		if p.Since != nil {
			at, err := time.Parse(time.RFC3339Nano, *p.Since)
			if err != nil {
				return err
			}
			since = c.clock(at)
		}
		t.add(string(p.Partition), fmt.Sprint(p.In), fmt.Sprint(p.Filtered), fmt.Sprint(p.Failed), fmt.Sprint(p.Acknowledged), fmt.Sprint(p.Missing), fmt.Sprint(p.Uncounted), since)
		t.names = append(t.names, string(p.Partition))
	}
	if err := c.print(t); err != nil {
		return err
	}
	if a.Discarded > 0 && c.output == "table" {
		fmt.Fprintf(c.Out, "Discarded dead-letter records: %d\n", a.Discarded)
	}
	return nil
}

func seconds(s float64) string {
	d := time.Duration(s * float64(time.Second))
	if d < 10*time.Second {
		return d.Round(100 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}
