package manage

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/restapi"
)

func offsets(ctx context.Context, c *call) error {
	switch what := c.args[0]; {
	case what == "set" && len(c.args) >= 3 && strings.HasPrefix(strings.TrimSpace(c.args[2]), "{"):
		return c.setPositions(ctx, c.args[1], c.args[2:])
	case what == "set" && len(c.args) >= 3:
		return c.setOffsets(ctx, c.args[1], c.args[2:])
	case what == "reset" && len(c.args) == 2:
		if ok, err := c.sure("%s: forget its offsets? It begins anew.", c.args[1]); err != nil || !ok {
			return err
		}
		return c.said(ctx, http.MethodDelete, c.args[1], nil)
	case len(c.args) > 1:
		return wrong("troupe offsets takes: NAME, set NAME TOPIC[/PARTITION]=WHERE ..., set NAME '{PARTITION}={OFFSET}' ... or reset NAME")
	}
	all, err := c.positions(ctx, c.args[0])
	if err != nil {
		return err
	}
	t := &table{head: []string{"PARTITION", "OFFSET"}, values: all}
	for _, p := range all {
		part, offset := compact(p.Partition), compact(p.Offset)
		if of := members(p.Partition); of["kafka_topic"] != nil {
			part, offset = fmt.Sprintf("%v/%v", of["kafka_topic"], of["kafka_partition"]), fmt.Sprint(members(p.Offset)["kafka_offset"])
		}
		t.add(part, offset)
		t.names = append(t.names, part)
	}
	return c.print(t)
}

// said sends a change of offsets, and prints the answer.
func (c *call) said(ctx context.Context, method, name string, body any) error {
	var answer restapi.OffsetsChanged
	if err := c.do(ctx, method, at(name)+"/offsets", body, &answer); err != nil {
		return err
	}
	fmt.Fprintln(c.Out, answer.Message)
	return nil
}

// setOffsets sets those of a stopped sink: to a number, the beginning, the end, or a time.
func (c *call) setOffsets(ctx context.Context, name string, wishes []string) error {
	asked := make(map[string][]restapi.PartitionLag)
	then := func(when string) ([]restapi.PartitionLag, error) {
		if list, ok := asked[when]; ok {
			return list, nil
		}
		var l restapi.Lag
		if err := c.get(ctx, at(name)+"/lag?at="+url.QueryEscape(when), &l); err != nil {
			return nil, err
		}
		if l.Type != "sink" {
			return nil, wrong("%s is a source: name the partition and the offset as troupe offsets %s shows them, such as '{\"filename\":\"in.txt\"}={\"position\":0}'", name, name)
		}
		asked[when] = l.Partitions
		return l.Partitions, nil
	}
	var body restapi.Offsets
	back := int64(0)
	var lines []string
	for _, wish := range wishes {
		where, to, ok := strings.Cut(wish, "=")
		topic, part, one := strings.Cut(where, "/")
		if !ok || topic == "" || to == "" {
			return wrong("%q is not of the form TOPIC[/PARTITION]=WHERE", wish)
		}
		fixed, err := strconv.ParseInt(to, 10, 64)
		when := to
		if err == nil {
			when = "latest"
		} else if to != "earliest" && to != "latest" {
			if when, err = c.instant(to); err != nil {
				return err
			}
		}
		list, lerr := then(when)
		if lerr != nil {
			return lerr
		}
		found := false
		for _, p := range list {
			if p.Topic != topic || one && strconv.Itoa(int(p.Partition)) != part {
				continue
			}
			found = true
			offset := fixed
			if when != "latest" || to == "latest" {
				if p.At == nil {
					return wrong("Kafka doesn't say where %s/%d was then", p.Topic, p.Partition)
				}
				offset = *p.At
			}
			old := "-"
			if p.Committed != nil {
				old = strconv.FormatInt(*p.Committed, 10)
				back += max(0, *p.Committed-offset)
			}
			lines = append(lines, fmt.Sprintf("%s/%d  %s -> %d", p.Topic, p.Partition, old, offset))
			partition, err := json.Marshal(object{"kafka_topic": p.Topic, "kafka_partition": p.Partition})
			if err != nil {
				return err
			}
			body.Offsets = append(body.Offsets,
				restapi.Offset{Partition: partition, Offset: fmt.Appendf(nil, `{"kafka_offset":%d}`, offset)})
		}
		if !found {
			return wrong("%s reads no %s", name, where)
		}
	}
	fmt.Fprintln(c.Out, strings.Join(lines, "\n"))
	if back > 0 {
		if ok, err := c.sure("%s will come again. Go on?", errtext.Count(int(back), "record")); err != nil || !ok {
			return err
		}
	}
	return c.said(ctx, http.MethodPatch, name, body)
}

// instant reads a time, of this machine's zone where it names none.
func (c *call) instant(s string) (string, error) {
	if d, err := time.ParseDuration(s); err == nil {
		return c.Now().Add(-d.Abs()).UTC().Format(time.RFC3339Nano), nil
	}
	for _, form := range []string{time.RFC3339Nano, "2006-01-02T15:04:05", time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(form, s, time.Local); err == nil {
			return t.UTC().Format(time.RFC3339Nano), nil
		}
	}
	return "", wrong("%q is no offset and no time; earliest, latest, 2026-12-18T03:00:00Z and 15m (ago) are understood", s)
}
