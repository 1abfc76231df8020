// Package takeover decides whether the sink can continue where Apache Iceberg's jar has stopped. The jar's tasks
// commit their Kafka offsets when they announce files on a control topic, and its coordinator adds the files to the
// tables later. In between, the consumer group is ahead of the tables, and a takeover would lose those rows.
package takeover

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/iceberg/internal/table"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/topiclimit"
)

const (
	finishCure = "Run the jar until its next commit, with iceberg.kafka.auto.offset.reset=earliest, and then take over."
	skipCure   = "To start without this check, set " + settings.ControlTopic + " to an empty value."
)

var errDenied = errors.New("the connector may not read it")

// Check returns an error if the jar has announced files that a table lacks. connection has the properties of the
// task's Kafka connection. After a retriable error the result is unknown.
func Check(ctx context.Context, config *settings.Config, tables *catalog.Client, connection map[string]string) error {
	c := checker{config: config, tables: tables, control: control{topic: config.Values.String(settings.ControlTopic),
		group: cmp.Or(config.Values.String(settings.ConnectGroup), "connect-"+config.Name), found: announcements{}}}
	if c.topic == "" || config.Copy {
		return nil
	}
	err := c.collect(ctx, connection)
	if errors.Is(err, errDenied) {
		err = c.judgeDenial(ctx, err)
	}
	if err != nil {
		return fmt.Errorf("checking the jar's control topic %s for uncommitted files: %w", c.topic, err)
	}
	for _, name := range slices.Sorted(maps.Keys(c.found)) {
		h, err := c.history(ctx, name)
		if err != nil {
			return err
		}
		if h != nil && !h.covers(c.found[name]) {
			return advice.With(connectors.ConfigError("the jar has announced files for the table %s on the topic %s "+
				"that it has not committed, and the group %s is already past their records. %s",
				name, c.topic, c.group, finishCure), advice.Configuration, advice.Outside(finishCure))
		}
	}
	return nil
}

type checker struct {
	control
	config *settings.Config
	tables *catalog.Client
}

func (c *checker) collect(ctx context.Context, connection map[string]string) (err error) {
	raw := c.config.Values.Originals()
	if err := topiclimit.Of(raw).Check(c.topic); err != nil {
		return fmt.Errorf("%w: %w", errDenied, err)
	}
	if c.client, err = openClient(raw, connection); err != nil {
		return err
	}
	defer c.client.Close()
	return c.read(ctx)
}

// judgeDenial returns an error only if the jar has written a table that the sink has not. Kafka also denies access to
// a topic that does not exist, and a new connector must need no right on the control topic.
func (c *checker) judgeDenial(ctx context.Context, denial error) (err error) {
	names := c.config.Tables
	if c.config.Dynamic {
		if names, err = c.tables.Tables(ctx); err != nil && !catalog.IsHidden(err) {
			return err
		}
	}
	for _, name := range names {
		h, err := c.history(ctx, name)
		if err != nil && !catalog.IsHidden(err) {
			return err
		}
		if h != nil && h.offsets != nil && !h.native {
			return advice.With(connectors.ConfigError("the jar has written the table %s, but %w", name, denial),
				advice.Permission, advice.Edit("Allow the connector to read the control topic. "+skipCure,
					settings.ControlTopic))
		}
	}
	return nil
}

// history describes the jar's commits to a table.
type history struct {
	offsets map[int32]int64 // of the control topic at the last commit; nil if no snapshot has them
	native  bool            // the sink has committed too
	expired int64           // without offsets, snapshots before this time in Unix milliseconds have expired
}

// history returns nil for a table that does not exist. The jar discards the files of such a table.
func (c *checker) history(ctx context.Context, name string) (*history, error) {
	t, err := c.tables.Load(ctx, name)
	if catalog.IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("loading the table %s: %w", name, err)
	}
	branch := c.config.Table(name).Branch
	h := historyOf(t.Table, branch, "kafka.connect.offsets."+c.topic+"."+c.group)
	_, h.native = t.Properties[table.OffsetsProperty(c.config.Name, branch)]
	return h, nil
}

func historyOf(t *meta.Table, branch, offsetsKey string) *history {
	h := new(history)
	for s := range t.Ancestors(branch) {
		if h.expired = 0; json.Unmarshal([]byte(s.Summary[offsetsKey]), &h.offsets) == nil {
			break
		}
		if s.Parent != nil {
			h.expired = s.Time
		}
	}
	return h
}

// covers reports whether the table has all announced files. Some time after a takeover, the coordinator's offsets and
// the jar's snapshots expire. The sink's own commit then shows that the check has passed before.
func (h *history) covers(announced map[int32]announcement) bool {
	for partition, a := range announced {
		if checked := h.native && a.time.UnixMilli() < h.expired; a.offset >= h.offsets[partition] && !checked {
			return false
		}
	}
	return true
}

// Warnings returns the settings that the jar ignores and the sink obeys.
func Warnings(_ context.Context, config map[string]string) map[string]string {
	c, err := settings.Parse(config)
	if err != nil || !c.Upsert || c.Copy { // validation reports the error
		return nil
	}
	setting := settings.Upsert
	if !c.Values.Bool(setting) {
		setting = settings.CDCField
	}
	return map[string]string{setting: "Apache Iceberg's jar ignores it and appends every record. Troupe obeys it: a " +
		"record replaces or deletes all rows with its id, also those that the jar has written. To keep appending, " +
		"remove the setting"}
}
