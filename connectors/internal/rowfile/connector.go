package rowfile

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/file/textfile"
	"github.com/troupeio/troupe/internal/contract"
)

// Connector divides files among tasks. A format's connector embeds it and adds Start, which checks the settings,
// and Validate.
//
// Each task gets a share of the directory and lists it itself, so a new file does not change the configurations.
// The files that the connector finds first are divided round-robin, if they are few; all others by a hash of the name.
// Tasks of older releases need their files listed in the configuration. While the cluster has such a node, the
// connector lists the directory, and each new file changes the configurations.
type Connector struct {
	config   map[string]string
	file     string
	dir      directory
	canShare func() bool

	mu     sync.Mutex
	shared bool     // the tasks have shares
	pinned string   // the value of pinnedKey in their configurations
	files  []string // otherwise, the files that they have
}

func directoryOf(v *configdef.Values) directory {
	return directory{v.String(DirKey), v.String(PatternKey)}
}

func scanInterval(v *configdef.Values) time.Duration {
	return time.Duration(v.Int(scanKey)) * time.Millisecond
}

// Start begins to watch the directory, if one is given. v is config, parsed.
func (c *Connector) Start(cc connectors.ConnectorContext, config map[string]string, v *configdef.Values) error {
	c.config, c.file = config, v.String(FileKey)
	if c.file != "" {
		return nil
	}
	c.dir, c.canShare = directoryOf(v), func() bool { return false }
	if s, ok := cc.(contract.DirectorySharer); ok {
		c.canShare = s.CanShareDirectories
	}
	if _, err := c.dir.list(wholeDirectory); err != nil {
		return err
	}
	c.reportNoMatch(cc, false)
	cc.Go(func(ctx context.Context) error {
		c.scan(ctx, cc, scanInterval(v))
		return nil
	})
	return nil
}

// abilityInterval is the longest time until the connector notices that an older node has joined.
const abilityInterval = time.Second

// scan requests new task configurations whenever the current ones are out of date.
func (c *Connector) scan(ctx context.Context, cc connectors.ConnectorContext, interval time.Duration) {
	tick := time.NewTicker(min(interval, abilityInterval))
	defer tick.Stop()
	failing, hadTasks := false, false
	for listed, reported := time.Now(), time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		c.mu.Lock()
		shared, assigned := c.shared, c.files
		c.mu.Unlock()
		hasTasks, since := shared || len(assigned) > 0, time.Since(reported)
		if hasTasks != hadTasks || since >= interval && (!hasTasks || since >= noMatchInterval) {
			reported, hadTasks = time.Now(), hasTasks
			c.reportNoMatch(cc, hasTasks)
		}
		switch canShare := c.canShare(); {
		case shared && canShare:
		case shared, canShare && len(assigned) > 0:
			cc.RequestTaskReconfiguration()
		case interval <= abilityInterval || time.Since(listed) >= interval:
			listed = time.Now()
			files, err := c.dir.list(wholeDirectory)
			if err != nil && !failing {
				cc.Log().Warn("Looking for new files does not work; trying on", "dir", c.dir.path, "err", err)
			}
			if failing = err != nil; !failing && !slices.Equal(files, assigned) {
				cc.RequestTaskReconfiguration()
			}
		}
	}
}

// TaskConfigs divides the files among at most maxTasks tasks. There are no tasks until the directory has a file.
func (c *Connector) TaskConfigs(_ context.Context, maxTasks int) ([]map[string]string, error) {
	if c.file != "" {
		return c.listConfigs([]string{c.file}, maxTasks)
	}
	files, err := c.dir.list(wholeDirectory)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.canShare() || !c.shared && len(files) == 0 {
		c.shared, c.files = false, files
		return c.listConfigs(files, maxTasks)
	}
	if !c.shared {
		if c.pinned, err = pinnedNames(files, maxTasks); err != nil {
			return nil, err
		}
		c.shared, c.files = true, nil
	}
	out := make([]map[string]string, maxTasks)
	for i := range out {
		out[i] = maps.Clone(c.config)
		out[i][shareKey] = share{index: uint32(i), count: uint32(maxTasks)}.String()
		if c.pinned != "" {
			out[i][pinnedKey] = c.pinned
		}
		delete(out[i], filesKey)
	}
	return out, nil
}

// listConfigs returns task configurations that list their files.
func (c *Connector) listConfigs(files []string, maxTasks int) ([]map[string]string, error) {
	n := min(maxTasks, len(files))
	out := make([]map[string]string, n)
	for i := range out {
		var mine []string
		for j := i; j < len(files); j += n {
			mine = append(mine, files[j])
		}
		list, err := json.Marshal(mine)
		if err != nil {
			return nil, fmt.Errorf("writing the list of files: %w", err)
		}
		out[i] = maps.Clone(c.config)
		out[i][filesKey] = string(list)
	}
	return out, nil
}

// Stop does nothing: the worker ends the search for files.
func (c *Connector) Stop(context.Context) error { return nil }

// ExactlyOnceSupport says yes: the offset says all about a file.
func (c *Connector) ExactlyOnceSupport(map[string]string) bool { return true }

// CanDefineTransactionBoundaries says no.
func (c *Connector) CanDefineTransactionBoundaries(map[string]string) bool { return false }

// AlterOffsets takes {"filename"} → {"position"} with a position from 0 on, which
// should be the start of a row. The checksums of an offset belong to the file, not to
// the position, so they may stay beside another one.
func (c *Connector) AlterOffsets(_ context.Context, _ map[string]string, offsets []connectors.PartitionOffset) (bool, error) {
	for _, o := range offsets {
		if o.Offset == nil {
			continue
		}
		pos, ok := o.Offset.Get(positionField)
		if !ok || pos.Kind() < data.KindInt8 || pos.Kind() > data.KindInt64 || pos.Int() < 0 {
			return false, connectors.Errorf("An offset is null or has a %q of 0 or more, a position in bytes; it is %s", positionField, data.OfMap(o.Offset))
		}
		if sums, ok := o.Offset.Get(checksumsField); ok && !sums.IsNull() {
			if sums.Kind() != data.KindString {
				return false, connectors.Errorf("The %q of an offset are text, or left out; they are %s", checksumsField, sums)
			}
			if err := textfile.CheckMark(sums.Str()); err != nil {
				return false, connectors.Errorf("The %q of an offset can be left out: %w", checksumsField, err)
			}
		}
		if name, ok := o.Partition.Get(filenameField); !ok || name.Kind() != data.KindString {
			return false, connectors.Errorf("A partition has a %q; it is %s", filenameField, data.OfMap(o.Partition))
		}
	}
	return true, nil
}

var _ contract.PublicOffsets = (*Connector)(nil)

// PublicOffsetMembers implements [contract.PublicOffsets].
func (*Connector) PublicOffsetMembers() []string {
	return []string{positionField, rowField, checksumsField}
}
