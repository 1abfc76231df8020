package sink

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/batch"
	"github.com/troupeio/troupe/connectors/search/internal/server"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// A version conflict is a dropped write, unless there is evidence of a replay:
//
//   - The document has a higher offset as its version: a later record of the key follows in the partition. See doubts.
//   - The document has the record's version, or is in a data stream: it equals the record.
//
// Neither needs stored state, so both hold after a crash, an upgrade, a takeover from Java and a rewind.

// conflict is a refused item that has an external version or goes to a data stream.
type conflict struct {
	item    *batch.Item
	refusal *server.Refusal
}

// action is the action line of an item.
type action struct {
	server.Address
	Version int64
}

// parse returns the item's action, and its document, which is empty for a delete.
func (c conflict) parse() (a action, source []byte) {
	a, source = parseLines(c.item.Body)
	a.Index = cmp.Or(c.refusal.Index, a.Index) // a data stream has no lookup by id
	return a, source
}

// parseLines splits the encoder's output for one record.
func parseLines(lines []byte) (a action, source []byte) {
	line, source, _ := bytes.Cut(lines, []byte("\n"))
	_ = json.Unmarshal(line[bytes.IndexByte(line, ':')+1:len(line)-1], &a) // the encoder has written it
	return a, source
}

// markSuccessions tags the items that precede or follow another of their key and partition. A tag outlasts a retry.
func markSuccessions(items []*batch.Item) {
	previous := make(map[uint64]*batch.Item)
	for _, item := range items {
		if p := previous[item.Key]; p != nil && item.Key != 0 && partitionOf(p) == partitionOf(item) {
			p.Tag |= tagSuperseded
			item.Tag |= tagFollows
		}
		previous[item.Key] = item
	}
}

func partitionOf(item *batch.Item) connectors.TopicPartition {
	return connectors.TopicPartition{Topic: item.Topic, Partition: item.Partition}
}

// judge sets the results of a request's conflicts. After an error, those without a result must be sent again.
func (d *destination) judge(ctx context.Context, conflicts []conflict) error {
	var ties []conflict
	refreshed := make(map[connectors.TopicPartition]bool)
	for _, c := range conflicts {
		if d.config.Stream != nil {
			ties = append(ties, c)
			continue
		}
		a, _ := c.parse()
		switch current, ok := c.refusal.CurrentVersion(); {
		case !ok:
			c.item.Result = d.dropped(ctx, c)
		case current == a.Version:
			ties = append(ties, c)
		case d.config.VersionHeader != "":
			c.item.Result = d.policy.outdated(c.item, d.window.includes(c.item))
		default:
			tp := partitionOf(c.item)
			if current >= d.window.end(tp) && !refreshed[tp] {
				if err := d.window.refresh(ctx, tp); err != nil {
					return err
				}
				refreshed[tp] = true
			}
			c.item.Result = d.overtaken(ctx, c, current)
		}
	}
	return d.judgeTies(ctx, ties)
}

// overtaken judges a record whose document has the higher offset writer as its version.
func (d *destination) overtaken(ctx context.Context, c conflict, writer int64) batch.Result {
	switch end := d.window.end(partitionOf(c.item)); {
	case connectors.Replaying(d.tc): // the later records are out of sight
		if wasDropped(d.tc, c.item) {
			return d.dropped(ctx, c)
		}
	case writer >= end: // the offset belongs to another partition, or to a deleted topic
		return d.dropped(ctx, c)
	case c.item.Tag&tagSuperseded != 0:
	case d.doubts.add(c.item, end):
		return batch.Result{Outcome: batch.Skip}
	default:
		return d.unchecked(c.item, fmt.Sprintf("the task follows at most %d keys at once", maxDoubts))
	}
	return d.policy.expectedConflict()
}

// wasDropped reports whether a finding has the item's offset, so that its conflict is what made it a dead letter.
func wasDropped(tc connectors.SinkTaskContext, item *batch.Item) bool {
	return slices.ContainsFunc(connectors.Losses(tc), func(f connectors.Finding) bool {
		return f.Code == finding.DocumentsDropped && f.Subject == partitionOf(item).String() && f.Offsets != nil &&
			f.Offsets.First <= item.Offset && item.Offset <= f.Offsets.Last
	})
}

// judgeTies compares records with the documents that they may have written themselves.
func (d *destination) judgeTies(ctx context.Context, ties []conflict) error {
	if len(ties) == 0 {
		return nil
	}
	addresses, sources := make([]server.Address, len(ties)), make([][]byte, len(ties))
	for i, c := range ties {
		a, source := c.parse()
		addresses[i], sources[i] = a.Address, source
	}
	stored, err := d.client.Documents(ctx, addresses)
	if server.IsOutage(err) {
		return err
	} else if err != nil {
		stored = make([]server.Document, len(ties))
	}
	var differing []conflict
	keepsSources := make(map[string]bool)
	for i, c := range ties {
		switch index := addresses[i].Index; {
		case equalsDocument(sources[i], stored[i]), d.config.Stream == nil && c.item.Tag&tagSuperseded != 0:
			c.item.Result = d.policy.expectedConflict()
		case d.config.Stream == nil && d.config.VersionHeader == "":
			differing = append(differing, c)
		case !d.window.includes(c.item), d.config.Stream != nil && c.item.Tag&tagFollows != 0:
			c.item.Result = d.dropped(ctx, c)
		case c.item.Tag&tagOwnID != 0:
			c.item.Result = d.policy.expectedConflict()
		case stored[i].Found == nil:
			c.item.Result = d.unchecked(c.item, "the user cannot read the documents")
		default:
			if _, known := keepsSources[index]; !known {
				if keepsSources[index], err = d.client.KeepsSources(ctx, index); server.IsOutage(err) {
					return err
				}
			}
			if keepsSources[index] {
				c.item.Result = d.dropped(ctx, c)
			} else {
				c.item.Result = d.unchecked(c.item, "the index may change the documents that it stores")
			}
		}
	}
	return d.rewrite(ctx, differing)
}

// equalsDocument ignores the order of members, which may differ in the Java connectors' documents.
func equalsDocument(source []byte, stored server.Document) bool {
	switch {
	case stored.Found == nil:
		return false
	case len(source) == 0:
		return !*stored.Found
	}
	return bytes.Equal(source[:len(source)-1], stored.Source) ||
		reflect.DeepEqual(decodeSource(source), decodeSource(stored.Source))
}

func decodeSource(text []byte) (value any) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&value) // a missing source stays nil
	return value
}

// rewrite writes records over documents of the same offset that differ or cannot be read. That is right for a recreated
// topic and for changed transforms, and harmless for a replay.
func (d *destination) rewrite(ctx context.Context, conflicts []conflict) error {
	if len(conflicts) == 0 {
		return nil
	}
	lines := make([][]byte, len(conflicts))
	for i, c := range conflicts {
		lines[i] = bytes.Replace(c.item.Body, []byte(`"version_type":"external"`),
			[]byte(`"version_type":"external_gte"`), 1)
	}
	refused, err := d.client.Bulk(ctx, lines, len(lines), nil)
	if err != nil {
		return err
	}
	for _, c := range conflicts {
		c.item.Result = batch.Result{}
	}
	for i := range refused {
		if r := &refused[i]; r.Status == http.StatusConflict {
			conflicts[r.Item].item.Result = batch.Result{Outcome: batch.Again, Err: errUnjudged}
		} else {
			conflicts[r.Item].item.Result = d.refusedItem(conflicts[r.Item].item, r)
		}
	}
	return nil
}

func (d *destination) dropped(ctx context.Context, c conflict) batch.Result {
	if d.policy.failsOnConflict() && d.owner.lost(ctx, c.item) {
		return d.policy.expectedConflict()
	}
	return d.policy.conflict(c.item, true, d.describe(c.item, c.refusal))
}

// unchecked excuses a conflict that looks like a replay, and raises a risk.
func (d *destination) unchecked(item *batch.Item, reason string) batch.Result {
	d.policy.risk(connectors.Finding{Code: finding.ConflictsUnchecked, Subject: item.Topic,
		Message: fmt.Sprintf("Version conflicts of %s were taken for a replay without evidence, because %s.",
			item.Topic, reason),
		Cure: advice.Outside("Unless these records were sent before, compare the index with the topic.")})
	return d.policy.expectedConflict()
}
