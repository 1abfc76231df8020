package manage

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/internal/retry"
)

// peeker is one run of troupe peek.
type peeker struct {
	*call
	from, partition string
}

func peekCommand() *command {
	p := &peeker{}
	return &command{name: "peek", args: "TOPIC", help: "print the newest records of a topic, or those from a position",
		least: 1, most: 1, complete: firstOnly(topicNames),
		flags: func(fs *pflag.FlagSet, c *call) {
			fs.StringVar(&p.from, "from", "", "start at `WHERE`: earliest, an offset, a time, or a duration ago")
			fs.StringVar(&p.partition, "partition", "", "read only partition `N`")
			fs.IntVar(&c.count, "count", cluster.DefaultRecords, "print `N` records, at most 200")
			fs.BoolVarP(&c.follow, "follow", "f", false, "keep printing the following records")
		},
		run: func(ctx context.Context, c *call) error {
			p.call = c
			if err := p.run(ctx); ctx.Err() == nil {
				return err
			}
			return nil
		}}
}

func topicNames(ctx context.Context, c *call) (names []string, err error) {
	var flow cluster.Flow
	err = c.get(ctx, "/flow", &flow)
	for _, t := range flow.Topics {
		names = append(names, t.Name)
	}
	return names, err
}

func (p *peeker) run(ctx context.Context) error {
	query, err := p.firstQuery()
	if err != nil {
		return err
	}
	for {
		if p.partition != "" {
			query.Set("partition", p.partition)
		}
		var page cluster.RecordPage
		if err := p.get(ctx, "/topics/"+url.PathEscape(p.args[0])+"/records?"+query.Encode(), &page); err != nil {
			return err
		}
		for i := range page.Records {
			if err := p.printRecord(&page.Records[i]); err != nil {
				return err
			}
		}
		if page.Partial && !query.Has("cursor") {
			fmt.Fprintln(p.Err, "The search reached its limit of time or bytes. Narrow it with --partition or --from.")
		} else if len(page.Records) == 0 && !p.follow {
			fmt.Fprintln(p.Err, "No records.")
		}
		if page.OpenTransaction && !page.More && !query.Has("cursor") {
			fmt.Fprintln(p.Err, "Newer records are hidden until an open transaction ends.")
		}
		if !p.follow || !page.More && !retry.Sleep(ctx, time.Second) {
			return nil
		}
		query = url.Values{"cursor": {page.Next}, "limit": {strconv.Itoa(cluster.MaxRecords)}}
	}
}

func (p *peeker) firstQuery() (url.Values, error) {
	if p.count < 1 || p.count > cluster.MaxRecords {
		return nil, wrong("--count must be from 1 to %d; --from with --follow prints more", cluster.MaxRecords)
	}
	query := url.Values{"limit": {strconv.Itoa(p.count)}}
	switch _, notNumber := strconv.ParseInt(p.from, 10, 64); {
	case p.from == "" || p.from == "latest":
	case p.from == "earliest":
		query.Set("offset", "0")
	case notNumber == nil:
		query.Set("offset", p.from)
	default:
		at, err := p.instant(p.from)
		if err != nil {
			return nil, err
		}
		query.Set("time", at)
	}
	return query, nil
}

// printRecord bypasses the filter of secrets, which would alter the data.
func (p *peeker) printRecord(r *cluster.Record) error {
	lines := []string{fmt.Sprintf("%s-%d@%d", p.args[0], r.Partition, r.Offset)}
	switch p.output {
	case "yaml":
		fmt.Fprintln(p.Out, "---")
		return p.encodeRaw(r)
	case "json":
		return p.encodeRaw(r)
	case "table":
		if r.Timestamp >= 0 {
			lines[0] += "  " + p.clock(time.UnixMilli(r.Timestamp))
		}
		lines = append(lines, recordLines(r)...)
	}
	escape := strings.NewReplacer("\n", `\n`, "\r", `\r`, "\t", `\t`)
	for _, line := range lines {
		if _, err := fmt.Fprintln(p.raw, redact.Printable(escape.Replace(line))); err != nil {
			return err
		}
	}
	return nil
}

func recordLines(r *cluster.Record) (lines []string) {
	if r.Key.Format != "null" {
		lines = append(lines, "  key     "+partText(r.Key))
	}
	lines = append(lines, "  value   "+partText(r.Value))
	for _, h := range r.Headers {
		lines = append(lines, "  header  "+h.Name+": "+partText(h.Value))
	}
	if r.OmittedHeaders > 0 {
		lines = append(lines, fmt.Sprintf("  header  (%d more)", r.OmittedHeaders))
	}
	return lines
}

func partText(part cluster.RecordPart) string {
	text := cmp.Or(part.Text, "(empty)")
	switch part.Format {
	case "null":
		return "(null)"
	case "binary":
		text = "(hex) " + text
	}
	if part.Truncated {
		text += fmt.Sprintf("… (%d bytes in all)", part.Size)
	}
	if part.Problem != "" {
		text += " (not decoded: " + part.Problem + ")"
	}
	return text
}
