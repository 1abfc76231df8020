package manage

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/commonconfig"
)

func letterFlags(fs *pflag.FlagSet, c *call) {
	fs.IntVar(&c.count, "last", 20, "show the newest `N` records")
	fs.BoolVar(&c.replayed, "all", false, "list replayed and discarded records too; with --discard, discard all")
	fs.BoolVar(&c.replay, "replay", false, "send the named records, or all, through the connector again")
	fs.BoolVar(&c.discard, "discard", false, "give up the named records, so that they are never replayed")
	yesFlag(fs, c)
}

// mostLetters is how many a node gives at once.
const mostLetters = 500

// letters shows a connector's dead letters, the newest first; with ids only those.
func letters(ctx context.Context, c *call) error {
	name, ids := c.args[0], c.args[1:]
	switch {
	case c.replay && c.discard:
		return wrong("give either --replay or --discard")
	case c.replay:
		return c.replayLetters(ctx, name, ids)
	case c.discard:
		return c.discardLetters(ctx, name, ids)
	}
	found, _, err := c.findLetters(ctx, name, ids, c.replayed)
	if err != nil {
		return err
	}
	if len(found) > 0 && c.output == "table" {
		var config map[string]string
		if c.get(ctx, at(name)+"/config", &config) == nil && !commonconfig.Parse(config).DeadLetters.PreviewText {
			fmt.Fprintf(c.Err, "Values are masked: letters as x, digits as 9. The connector's %s=text shows them.\n",
				commonconfig.DeadLetterPreview)
		}
	}
	return c.printLetters(found, c.replayed)
}

// findLetters returns the newest records, and the end of the queue at the first request.
func (c *call) findLetters(ctx context.Context, name string, ids []string, all bool) (
	found []cluster.Letter, end string, err error) {
	found = []cluster.Letter{}
	q := url.Values{"all": {strconv.FormatBool(all)}}
	for len(found) < c.count {
		q.Set("limit", strconv.Itoa(min(c.count-len(found), mostLetters)))
		var page cluster.Letters
		if err := c.get(ctx, at(name)+"/dlq?"+q.Encode(), &page); err != nil {
			return nil, "", err
		}
		end = cmp.Or(end, page.End)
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
	return found, end, nil
}

func (c *call) printLetters(found []cluster.Letter, withState bool) error {
	t := &table{head: []string{"LETTER", "TRIES", "FAILED", "STAGE", "WHY", "VALUE"}, right: map[int]bool{1: true}, values: found}
	if withState {
		t.head = append(t.head, "STATE")
	}
	for _, l := range found {
		when, value := "-", "-"
		if l.At != nil {
			when = c.clock(*l.At)
		}
		if l.Value != nil {
			value = *l.Value
		}
		row := []string{l.ID, fmt.Sprint(l.Tries), when, orDash(l.Stage), orDash(c.filter.brief(l.Message, 80)),
			c.filter.brief(value, 60)}
		switch {
		case l.Discarded:
			row = append(row, "discarded")
		case l.Replayed:
			row = append(row, "replayed")
		case withState:
			row = append(row, "waiting")
		}
		t.add(row...)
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

// discardLetters gives up the named records, or with --all those that were in the queue before it asks.
func (c *call) discardLetters(ctx context.Context, name string, ids []string) error {
	req := cluster.DiscardRequest{Letters: ids, All: c.replayed}
	switch {
	case req.All == (len(ids) > 0):
		return wrong("--discard takes either the names of records, as troupe dlq lists them, or --all")
	case req.All && !c.yes && !c.Terminal:
		return wrong("without a terminal, --discard --all needs --yes")
	}
	c.count = max(c.count, 1)
	newest, end, err := c.findLetters(ctx, name, nil, false)
	if err != nil {
		return err
	}
	req.End = end
	which := "the named dead-letter records"
	if req.All {
		which = "these and all older dead-letter records"
		if !c.yes {
			if err := c.printLetters(newest, false); err != nil {
				return err
			}
		}
	}
	if ok, err := c.sure("Discard %s of %s? They can never be replayed.", which, name); err != nil || !ok {
		return err
	}
	var sum cluster.DiscardResult
	for {
		var part cluster.DiscardResult
		if err := c.do(ctx, http.MethodPost, at(name)+"/dlq/discard", req, &part); err != nil {
			return err
		}
		sum.Discarded += part.Discarded
		if req.Next = part.Next; part.Next == nil {
			break
		}
	}
	if c.output != "table" {
		return c.encode(sum)
	}
	fmt.Fprintf(c.Out, "%d discarded\n", sum.Discarded)
	return nil
}
