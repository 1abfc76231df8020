package manage

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/cluster"
)

func letterFlags(fs *pflag.FlagSet, c *call) {
	fs.IntVar(&c.count, "last", 20, "show the newest `N` records")
	fs.BoolVar(&c.replayed, "all", false, "include records that were already replayed")
	fs.BoolVar(&c.replay, "replay", false, "send the named records, or all, through the connector again")
}

// mostLetters is how many a node gives at once.
const mostLetters = 500

// letters shows a connector's dead letters, the newest first; with ids only those.
func letters(ctx context.Context, c *call) error {
	name, ids := c.args[0], c.args[1:]
	if c.replay {
		return c.replayLetters(ctx, name, ids)
	}
	found := []cluster.Letter{}
	q := url.Values{"all": {strconv.FormatBool(c.replayed)}}
	for len(found) < c.count {
		q.Set("limit", strconv.Itoa(min(c.count-len(found), mostLetters)))
		var page cluster.Letters
		if err := c.get(ctx, at(name)+"/dlq?"+q.Encode(), &page); err != nil {
			return err
		}
		for _, l := range page.Letters {
			if len(ids) == 0 || slices.Contains(ids, l.ID) {
				found = append(found, l)
			}
		}
		if page.Next == nil {
			break
		}
		q.Set("before", *page.Next)
	}
	t := &table{head: []string{"LETTER", "TRIES", "FAILED", "STAGE", "WHY", "VALUE"}, right: map[int]bool{1: true}, values: found}
	for _, l := range found {
		when, value := "-", "-"
		if l.At != nil {
			when = c.clock(*l.At)
		}
		if l.Value != nil {
			value = *l.Value
		}
		t.add(l.ID, fmt.Sprint(l.Tries), when, orDash(l.Stage), orDash(c.filter.brief(l.Message, 80)),
			c.filter.brief(value, 60))
		t.names = append(t.names, l.ID)
	}
	return c.print(t)
}

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// replayLetters sends dead letters through their connector again. Of many a node does a part at a
// time.
func (c *call) replayLetters(ctx context.Context, name string, ids []string) error {
	var sum cluster.ReplayAnswer
	req := cluster.ReplayRequest{Letters: ids, All: len(ids) == 0}
	for {
		var part cluster.ReplayAnswer
		if err := c.do(ctx, http.MethodPost, at(name)+"/dlq/replay", req, &part); err != nil {
			return err
		}
		sum.Replayed += part.Replayed
		sum.Written += part.Written
		sum.Failed += part.Failed
		sum.Filtered += part.Filtered
		sum.Unknown += part.Unknown
		if req.Next = part.Next; part.Next == nil {
			break
		}
	}
	switch {
	case c.output != "table":
		if err := c.encode(sum); err != nil {
			return err
		}
	case sum.Replayed == 0 && sum.Unknown == 0:
		fmt.Fprintln(c.Out, "There is nothing to replay.")
	default:
		fmt.Fprintf(c.Out, "%d replayed: %d written, %d failed again", sum.Replayed, sum.Written, sum.Failed)
		if sum.Filtered > 0 {
			fmt.Fprintf(c.Out, ", %d left out by a transform", sum.Filtered)
		}
		fmt.Fprintln(c.Out)
		if sum.Unknown > 0 {
			fmt.Fprintf(c.Out, "%d not replayed: nothing tells of which topic or connector they are\n", sum.Unknown)
		}
	}
	if sum.Failed+sum.Unknown > 0 {
		return trouble
	}
	return nil
}
