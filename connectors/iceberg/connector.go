package iceberg

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/iceberg/internal/table"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/finding"
)

const (
	// checkTimeout limits the check of the catalog, so that an outage does not hold up a validation.
	checkTimeout = 3 * time.Second
	// commitSpacing is the shortest advisable time between two commits to a table.
	commitSpacing = 5 * time.Second
)

// connector gives every task the same configuration.
type connector struct{ keydef.Connector }

var (
	_ connectors.Validator          = (*connector)(nil)
	_ connectors.RiskAssessor       = (*connector)(nil)
	_ connectors.SinkOffsetAlterer  = (*connector)(nil)
	_ connectors.SinkOffsetResetter = (*connector)(nil)
	_ contract.OfflineValidator     = (*connector)(nil)
	_ contract.PublicSettings       = (*connector)(nil)
	_ contract.Warner               = (*connector)(nil)
)

// Validate implements [connectors.Validator]. It reports a catalog that refuses the connector, but no outage.
func (*connector) Validate(ctx context.Context, config map[string]string) (map[string][]string, error) {
	if c, err := settings.Parse(config); err == nil { // the definition reports its own errors
		if err := checkCatalog(ctx, c); err != nil && connectors.ClassOf(err) == connectors.Configuration {
			return map[string][]string{settings.URI: {err.Error()}}, nil
		}
	}
	return nil, nil
}

func checkCatalog(ctx context.Context, c *settings.Config) error {
	client, err := catalog.New(c.Catalog)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return client.Check(ctx)
}

// ValidateOffline implements [contract.OfflineValidator]. The definition has all checks that need no server.
func (*connector) ValidateOffline(map[string]string) map[string][]string { return nil }

// IsPublicSetting implements [contract.PublicSettings].
func (*connector) IsPublicSetting(name string) bool { return settings.IsPublic(name) }

// writersOf returns the number of tasks that probably write each table.
func writersOf(c *settings.Config) int {
	if len(c.Tables) == 0 {
		return 1
	}
	return commonconfig.Parse(c.Values.Originals()).TasksMax
}

// Warnings implements [contract.Warner].
func (*connector) Warnings(config map[string]string) (warnings []string) {
	c, err := settings.Parse(config)
	if err != nil {
		return nil
	}
	if c.Upsert && writersOf(c) > 1 {
		warnings = append(warnings, "tasks.max: in upsert mode each task indexes the whole table; prefer one task")
	}
	if !c.Upsert && c.Values.String(settings.IDColumns) != "" {
		warnings = append(warnings, settings.IDColumns+" has no effect without "+settings.Upsert+"=true")
	}
	for _, name := range c.Tables {
		if len(c.RouteField) > 0 && c.Table(name).Route == nil {
			warnings = append(warnings, settings.Tables+": "+name+" gets no records, because it has no route-regex")
		}
	}
	return warnings
}

// Risks implements [connectors.RiskAssessor].
func (*connector) Risks(config map[string]string) []connectors.Finding {
	c, err := settings.Parse(config)
	if err != nil {
		return nil
	}
	least := commitSpacing * time.Duration(writersOf(c))
	if c.Interval >= least {
		return nil
	}
	value := strconv.FormatInt(least.Milliseconds(), 10)
	return []connectors.Finding{{Code: finding.TableUpkeep, Subject: settings.Interval,
		Message: "A table can get more than one commit in five seconds, so its snapshots and small files pile up.",
		Cure:    advice.Set("Set "+settings.Interval+" to "+value+" or more.", settings.Interval, value)}}
}

// AlterSinkOffsets implements [connectors.SinkOffsetAlterer]. The tables forget the partitions, which then continue at
// the consumer group's new offsets.
func (*connector) AlterSinkOffsets(ctx context.Context, config map[string]string,
	offsets map[connectors.TopicPartition]*int64) (bool, error) {
	return true, forget(ctx, config, func(p table.Position) bool {
		_, altered := offsets[connectors.TopicPartition{Topic: p.Topic, Partition: p.Partition}]
		return altered
	})
}

// ResetSinkOffsets implements [connectors.SinkOffsetResetter].
func (*connector) ResetSinkOffsets(ctx context.Context, config map[string]string) error {
	return forget(ctx, config, func(table.Position) bool { return true })
}

func forget(ctx context.Context, config map[string]string, selects func(table.Position) bool) (err error) {
	c, err := settings.Parse(config)
	if err != nil {
		return err
	}
	shared, err := table.NewShared(c, nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, shared.Close()) }()
	names := c.Tables
	if len(names) == 0 {
		if names, err = shared.Catalog.Tables(ctx); err != nil {
			return fmt.Errorf("listing the catalog's tables: %w", err)
		}
	}
	return table.Each(ctx, len(names), func(ctx context.Context, i int) error {
		if !c.MayWrite(names[i]) {
			return nil
		}
		err := shared.Writer(c.Table(names[i])).Forget(ctx, selects)
		if err == nil || catalog.IsNotFound(err) || c.Dynamic && catalog.IsHidden(err) {
			return nil
		}
		return fmt.Errorf("changing the offsets in the table %s: %w", names[i], err)
	})
}
