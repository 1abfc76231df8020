package dbcopy

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/internal/tablecopy"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// The values of collection.name.format.
const (
	sameSchema  = "${source.schema}.${source.table}"
	plainName   = "${source.table}"
	joinedNames = "${source.schema}_${source.table}"
)

const (
	namingSetting = "topic.naming.strategy"
	unicodeNaming = "io.debezium.schema.SchemaUnicodeTopicNamingStrategy"
)

type table = tablecopy.Table

func nameOf(t table) string { return t.Schema + "." + t.Name }

func describe(p tablecopy.Problem) string { return strings.TrimSpace(p.Message + " " + p.Fix) }

func patternsOf(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

func setPatterns(c config, setting string, patterns []string) {
	if c[setting] = strings.Join(patterns, ","); len(patterns) == 0 {
		delete(c, setting)
	}
}

// listTables returns all tables of the source, except those that the user has excluded in the stored connector.
func (p *planning) listTables(ctx context.Context) ([]table, error) {
	setPatterns(p.source, excludeSetting, slices.DeleteFunc(patternsOf(p.source[excludeSetting]),
		func(pattern string) bool { return strings.HasPrefix(pattern, exactly("")) }))
	unfiltered := maps.Clone(p.source)
	delete(unfiltered, includeSetting)
	source, resolved, err := plugins.BuiltIn[tablecopy.Source](ctx, p.Plugins, unfiltered)
	if err != nil {
		return nil, err
	}
	all, err := source.SourceTables(ctx, resolved)
	for i, t := range all {
		if t.Name == tablecopy.StateTable {
			all[i].Problem = &tablecopy.Problem{Message: "The table " + nameOf(t) + " belongs to another copy."}
		}
	}
	slices.SortFunc(all, func(a, b table) int { return strings.Compare(nameOf(a), nameOf(b)) })
	return all, err
}

// chooseTables sets the tables and the source's filters. A repeated request never removes a table that can be copied.
func (p *planning) chooseTables(all []table) {
	named := p.namedTables(all)
	included, excluded := patternsOf(p.source[includeSetting]), patternsOf(p.source[excludeSetting])
	everything := len(p.request.Tables) == 0 || p.exists && len(included) == 0
	for _, t := range all {
		name := nameOf(t)
		_, captured := p.captured[name]
		listed := slices.Contains(included, exactly(name))
		switch {
		case !everything && !named[name] && !listed && !captured:
		case t.Problem != nil && (named[name] || !everything):
			p.problem(cluster.CopySource, "%s", describe(*t.Problem))
		case t.Problem != nil:
			p.plan.Skipped = append(p.plan.Skipped, cluster.SkippedTable{Name: name, Reason: describe(*t.Problem)})
			excluded = append(excluded, exactly(name))
		default:
			if p.tables = append(p.tables, t); !everything && !listed {
				included = append(included, exactly(name))
			}
		}
	}
	if everything {
		included = nil
	}
	setPatterns(p.source, includeSetting, included)
	setPatterns(p.source, excludeSetting, excluded)
	if len(p.tables) == 0 && len(p.plan.Problems) == 0 {
		p.problem(cluster.CopySource, "The database has no table that this user can copy.")
	}
	p.chooseNames(everything)
}

// namedTables finds the request's tables. A name needs its schema only if it is ambiguous.
func (p *planning) namedTables(all []table) map[string]bool {
	byName, named := map[string][]string{}, map[string]bool{}
	for _, t := range all {
		for _, name := range []string{t.Name, nameOf(t)} {
			byName[name] = append(byName[name], nameOf(t))
		}
	}
	for _, name := range p.request.Tables {
		switch found := byName[name]; len(found) {
		case 0:
			p.problem(cluster.CopySource, "There is no table %s that the user can see and the filters select. Names "+
				"are case-sensitive, and a partition is copied with its parent.", name)
		case 1:
			named[found[0]] = true
		default:
			p.problem(cluster.CopySource, "The name %s is ambiguous. Write %s.", name, strings.Join(found, " or "))
		}
	}
	return named
}

// nameFormat returns the sink's setting for the names of its tables, and the start of each name.
func (p *planning) nameFormat() (setting, prefix string) {
	if p.to.kind == iceberg {
		return icebergFormat, p.namespace() + "."
	}
	return formatSetting, ""
}

// chooseNames decides how tables are named in the target. Only PostgreSQL has schemas within a database.
func (p *planning) chooseNames(everything bool) {
	schemas, names := map[string]bool{}, map[string]bool{}
	for _, t := range p.tables {
		schemas[exactly(t.Schema)], names[t.Name] = true, true
	}
	setting, prefix := p.nameFormat()
	switch {
	case p.sink[setting] != "":
	case p.from.kind == postgres && p.to.kind == postgres:
		p.sink[setting] = sameSchema
	case len(names) < len(p.tables) || everything && len(schemas) > 1:
		p.sink[setting] = prefix + joinedNames
		p.note("The target has no schemas, so its tables are named SCHEMA_TABLE.")
	default:
		p.sink[setting] = prefix + plainName
	}
	if everything && p.from.kind == postgres && !strings.Contains(p.sink[setting], "${source.schema}") {
		if p.source[schemasSetting] == "" && p.source["schema.exclude.list"] == "" {
			setPatterns(p.source, schemasSetting, slices.Sorted(maps.Keys(schemas)))
		}
		p.note("Tables of further schemas are not copied, because they could take the name of another table.")
	}
}

// collisions returns the pairs of tables that have the same key.
func (p *planning) collisions(key func(i int) string) (pairs []string) {
	first := map[string]string{}
	for i, t := range p.tables {
		if other, taken := first[key(i)]; taken {
			pairs = append(pairs, other+" and "+nameOf(t))
		} else {
			first[key(i)] = nameOf(t)
		}
	}
	return pairs
}

// checkTopics gives each table its own topic. The default naming replaces unusual characters with an underscore, and
// Kafka does not tell that from a dot.
func (p *planning) checkTopics(ctx context.Context) error {
	tracker, resolved, err := plugins.BuiltIn[tablecopy.Tracker](ctx, p.Plugins, p.source)
	if err != nil {
		return err
	}
	topic, err := tracker.Topics(resolved)
	if err != nil {
		return err
	}
	pairs := p.collisions(func(i int) string {
		return strings.ReplaceAll(topic(p.tables[i].Schema, p.tables[i].Name), ".", "_")
	})
	unusual := regexp.MustCompile(`[^\w.-]`)
	if !p.exists && p.source[namingSetting] == "" && (pairs != nil ||
		slices.ContainsFunc(p.tables, func(t table) bool { return unusual.MatchString(nameOf(t)) })) {
		p.source[namingSetting] = unicodeNaming
		return p.checkTopics(ctx)
	}
	for _, t := range p.tables {
		if err := topiclimit.Of(p.source).Check(topic(t.Schema, t.Name)); err != nil {
			p.problem(cluster.CopySource, "The table %s cannot be copied: %w", nameOf(t), err)
			break
		}
	}
	for _, pair := range pairs {
		p.problem(cluster.CopySource, "The tables %s would share a topic. Put one of them into another copy.", pair)
	}
	return nil
}

// checkTarget adds the tables and their DDL to the plan.
func (p *planning) checkTarget(ctx context.Context) error {
	for _, t := range p.tables {
		p.plan.Tables = append(p.plan.Tables, cluster.CopyTable{Name: nameOf(t), Estimate: max(t.Rows, 0)})
	}
	if setting, prefix := p.nameFormat(); p.sink[setting] == "" && prefix != "" { // the source's tables are unknown
		p.sink[setting] = prefix + plainName
	}
	target, resolved, err := plugins.BuiltIn[tablecopy.Target](ctx, p.Plugins, p.sink)
	if err != nil {
		return err
	}
	found, err := target.CheckTarget(ctx, resolved, p.tables)
	if err != nil {
		return err
	}
	p.plan.DDL = append(p.plan.DDL, found.DDL...)
	for _, problem := range found.Problems {
		p.problem(cluster.CopyTarget, "%s", describe(problem))
	}
	for i, t := range found.Tables {
		own := &p.plan.Tables[i]
		progress, captured := p.captured[own.Name]
		own.Target, own.Refill = t.Name, progress.Written > 0 && !t.HasRows
		if (t.Foreign || t.HasRows && !captured) && !p.request.AllowRows {
			p.problem(cluster.CopyTarget, "The table %s has rows. Allow them (--allow-rows), or remove them: %s",
				t.Name, t.Empty)
		}
	}
	for _, pair := range p.collisions(func(i int) string {
		if p.to.kind == sqlite {
			return strings.ToLower(found.Tables[i].Name)
		}
		return found.Tables[i].Name
	}) {
		setting, _ := p.nameFormat()
		p.problem(cluster.CopyTarget, "The tables %s would have the same name. Put one of them into a copy with "+
			"another %s.", pair, setting)
	}
	return nil
}

func (p *planning) createTables(ctx context.Context) {
	target, resolved, err := plugins.BuiltIn[tablecopy.Target](ctx, p.Plugins, p.sink)
	if err == nil {
		err = target.CreateTables(ctx, resolved, p.tables)
	}
	if err != nil {
		p.problem(cluster.CopyTarget, "creating the tables: %w", err)
	}
}
