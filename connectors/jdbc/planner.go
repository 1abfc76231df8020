package jdbc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/connectors/internal/keydef"
)

// SourceConnector spreads tables over tasks and looks for new and dropped ones.
type SourceConnector struct {
	vendor
	cc     connectors.ConnectorContext
	config map[string]string

	query  bool // there are no tables to look for
	server *database.Server
	filter database.TableFilter
	chosen selection
	quotes bool

	mu     sync.Mutex
	tables []database.Name // as the tasks have them, or are about to
	seen   []database.Name // those that were last planned with, or refused
	listed bool            // there is a plan
}

// Start checks the settings and begins to look for tables. It opens no connection: a
// database that is down at this moment is waited for.
func (c *SourceConnector) Start(_ context.Context, cc connectors.ConnectorContext, config map[string]string) error {
	s, err := parse(c.sourceDef(), config)
	if err != nil {
		return err
	}
	if problems := c.sourceProblems(s); len(problems) > 0 {
		return connectors.ConfigError("%s", problems[0].Message)
	}
	if c.server, err = c.vendor.server(s, false); err != nil {
		return err
	}
	c.cc, c.config = cc, config
	if s.String(modeKey) == incrementing { // that is the mode's purpose, so it must not fail validate --strict
		cc.Log().Warn("mode=incrementing finds new rows only: changed rows are not read again")
	}
	for _, text := range append(hints(s, c.server), c.server.Warnings...) {
		cc.Log().Warn(text)
	}
	if c.query = c.hasQuery(s); c.query {
		return nil
	}
	c.filter, c.quotes = tableFilter(s), !c.unquoted(s)
	if c.chosen, err = c.selection(s, c.server); err != nil {
		return err
	}
	interval := max(keydef.Millis(s.Long(tablePollKey)), time.Millisecond)
	cc.Go(func(ctx context.Context) error {
		c.watch(ctx, interval)
		return nil
	})
	return nil
}

func (v vendor) hasQuery(s *configdef.Values) bool {
	return s.String(queryKey) != "" || v == confluent && s.Password(maskedQueryKey).Reveal() != ""
}

func tableFilter(s *configdef.Values) database.TableFilter {
	f := database.TableFilter{Types: s.List(typesKey)}
	if text, ok := s.NullableString(catalogKey); ok {
		f.Catalog = &text
	}
	if text, ok := s.NullableString(schemaKey); ok {
		f.Schema = &text
	}
	return f
}

// watch asks for new task configurations whenever there are other tables than the tasks
// have.
func (c *SourceConnector) watch(ctx context.Context, interval time.Duration) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	failing := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		tables, err := c.list(ctx)
		if err != nil {
			if !failing && ctx.Err() == nil {
				c.cc.Log().Warn("Looking for new tables does not work; the tasks keep theirs, and it is tried again", "interval", interval, "err", err)
			}
			failing = true
			continue
		}
		failing = false
		c.mu.Lock()
		other := c.listed && !slices.Equal(tables, c.seen)
		c.mu.Unlock()
		if other {
			c.cc.RequestTaskReconfiguration()
		}
	}
}

// listTimeout bounds the listing of tables, which takes milliseconds, and with many
// thousand tables a few seconds.
const listTimeout = 30 * time.Second

func (c *SourceConnector) list(ctx context.Context) ([]database.Name, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	all, err := c.server.Tables(ctx, c.filter)
	if err != nil {
		return nil, err
	}
	c.reportNoMatch(all)
	return c.chosen.choose(all), nil
}

// TaskConfigs gives each task neighbours in the list of tables; none while there is no
// table.
func (c *SourceConnector) TaskConfigs(ctx context.Context, maxTasks int) ([]map[string]string, error) {
	if c.query {
		return []map[string]string{taskConfig(c.config, "")}, nil
	}
	tables, err := c.current(ctx)
	if err != nil {
		return nil, err
	}
	if len(tables) == 0 {
		return nil, nil
	}
	groups := split(tables, maxTasks)
	out := make([]map[string]string, len(groups))
	for i, g := range groups {
		out[i] = taskConfig(c.config, names(g, c.server.Kind, c.quotes, ","))
	}
	return out, nil
}

// current lists the tables anew. When that fails, or finds two that would share a topic,
// the list from before stays in force; without one it is an error.
func (c *SourceConnector) current(ctx context.Context) ([]database.Name, error) {
	tables, err := c.list(ctx)
	if err != nil {
		if _, named := errors.AsType[*database.ConnectError](err); !named {
			err = fmt.Errorf("listing the tables of %s: %w", urlKey, err)
		}
		if database.Transient(err) {
			err = connectors.Retriable(err)
		}
	} else if same := twice(tables); len(same) > 0 {
		err = connectors.ConfigError("%s", c.duplicates(same))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if tables != nil || err == nil {
		c.seen = tables
	}
	if err == nil {
		c.tables, c.listed = tables, true
		return tables, nil
	}
	if !c.listed {
		return nil, err
	}
	c.cc.Log().Error("The tables are not planned anew; the tasks keep theirs", "err", err)
	return c.tables, nil
}

// duplicates is the message about tables that would share a topic.
func (c *SourceConnector) duplicates(same [][]database.Name) string {
	groups := make([]string, len(same))
	for i, g := range same {
		groups[i] = "[" + names(g, c.server.Kind, c.quotes, ", ") + "]"
	}
	text := "The connector uses the unqualified table name as the topic name and has detected duplicate unqualified table names. " +
		"This could lead to mixed data types in the topic and downstream processing errors. To prevent such processing errors, " +
		"the JDBC Source connector fails to start when it detects duplicate table name configurations. " +
		"Update the connector's 'table.whitelist' config to include exactly one table in each of the tables listed below"
	if c.vendor == aiven {
		text += " or, to use unqualified table names, consider setting table.names.qualify to 'false'"
	}
	return text + ".\n\t[" + strings.Join(groups, ", ") + "]"
}

// choice are the settings that say which tables are read.
func (c *SourceConnector) choice() string {
	return c.settings(typesKey, catalogKey, schemaKey, whitelistKey, blacklistKey, includeKey, excludeKey)
}

// settings returns key=value for each of the keys that is set.
func (c *SourceConnector) settings(keys ...string) string {
	var out []string
	for _, key := range keys {
		if text := c.config[key]; text != "" {
			out = append(out, key+"="+text)
		}
	}
	return strings.Join(out, " ")
}

func taskConfig(config map[string]string, tables string) map[string]string {
	out := maps.Clone(config)
	out[tablesKey] = tables
	return out
}

// split makes at most n groups of neighbours; the first are larger by one where it does
// not come out even.
func split(tables []database.Name, n int) [][]database.Name {
	n = min(n, len(tables))
	out := make([][]database.Name, 0, n)
	for ; n > 0; n-- {
		size := (len(tables) + n - 1) / n
		out = append(out, tables[:size])
		tables = tables[size:]
	}
	return out
}

// Stop does nothing: the worker ends the search for tables.
func (c *SourceConnector) Stop(context.Context) error { return nil }
