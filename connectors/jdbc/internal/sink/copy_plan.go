package sink

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/troupeio/troupe/connectors/internal/copytype"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// copyPlanner checks the target of a copy.
type copyPlanner struct {
	*copier
	tablecopy.Plan
	tables  tables
	seen    map[string]bool   // the schemas and types that were checked
	sources map[string]string // the source's table for each table of the target
	states  []string          // the statements that store the claims, and the states of the new tables
	claimed bool              // an earlier plan has stored its claims
}

// PlanCopy checks the target for the copies of tables. With create, it also creates the missing ones.
func PlanCopy(ctx context.Context, c Config, sources []tablecopy.Table, create bool) (tablecopy.Plan, error) {
	open := newTrialSession
	if create {
		open = newSession
	}
	s, err := open(&c)
	if err != nil {
		return tablecopy.Plan{}, err
	}
	defer s.close()
	p := copyPlanner{tables: newTables(&c, s, slog.New(slog.DiscardHandler), new(findings)),
		seen: map[string]bool{}, sources: map[string]string{}}
	if err := s.connect(ctx); err != nil {
		return p.Plan, &statementError{doing: "connecting to " + c.Server.String(), err: err}
	}
	if p.copier, err = newCopier(ctx, &c, s); err != nil {
		return p.Plan, err
	}
	if err := p.inspectState(ctx); err != nil {
		return p.Plan, err
	}
	p.Tables = make([]tablecopy.TargetTable, len(sources))
	for i := range sources {
		if err := p.add(ctx, &sources[i], &p.Tables[i]); err != nil {
			return p.Plan, err
		}
	}
	if create {
		p.states = append(p.states, p.storeRow(p.claimID(tablecopy.StateTable), "planned"))
		err = p.create(ctx)
	}
	return p.Plan, err
}

func (p *copyPlanner) inspectState(ctx context.Context) error {
	state := &target{name: database.Name{Table: tablecopy.StateTable}, quoted: tablecopy.StateTable}
	allowed, err := p.inspect(ctx, state)
	if state.table == nil {
		p.DDL = append(p.DDL, p.createStateTable())
	} else if allowed && err == nil {
		var planned string
		planned, err = p.readRow(ctx, p.claimID(tablecopy.StateTable))
		p.claimed = planned != ""
	}
	return err
}

func (p *copyPlanner) create(ctx context.Context) error {
	if len(p.Problems) > 0 {
		return refusal("%s", p.Problems[0].Message)
	}
	const perTransaction = 100 // saves commits, and stays within PostgreSQL's lock table
	for statements := range slices.Chunk(slices.Concat(p.DDL, p.states), perTransaction) {
		if err := p.session.begin(ctx); err != nil {
			return err
		}
		for _, statement := range statements {
			if err := p.session.exec(ctx, statement); err != nil {
				return &statementError{doing: "running " + statement, err: err}
			}
		}
		if err := p.session.commit(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p *copyPlanner) report(problems ...tablecopy.Problem) {
	for _, problem := range problems {
		if !slices.Contains(p.Problems, problem) {
			p.Problems = append(p.Problems, problem)
		}
	}
}

// inspect reads a table, and reports whether the user has the rights that it needs.
func (p *copyPlanner) inspect(ctx context.Context, d *target) (bool, error) {
	unread := p.tables.look(ctx, d)
	if p.rights != nil && !transient(unread) {
		problems, err := p.rights(ctx, p.copier, d)
		if p.report(problems...); err != nil || problems != nil {
			return false, err
		}
	}
	return true, unread
}

func (p *copyPlanner) add(ctx context.Context, source *tablecopy.Table, out *tablecopy.TargetTable) error {
	from, def := source.Schema+"."+source.Name, &source.Definition
	name, err := p.c.collectionName("", func(field string) string {
		if field == "db" && def.Server != tablecopy.PostgreSQL {
			field = "schema"
		}
		return map[string]string{"schema": source.Schema, "table": source.Name}[field]
	})
	for _, c := range def.Columns {
		if bad := p.c.checkName(c.Name); bad != nil {
			err = fmt.Errorf("the name of its column %s %w", c.Name, bad)
		}
	}
	d := &target{name: name, quoted: name.Quoted(p.c.Server.Kind)}
	out.Name, out.Empty = name.String(), "DELETE FROM "+d.quoted+";"
	identity := d.quoted
	if !p.c.dialect().foldsNames {
		identity = strings.ToLower(identity)
	}
	if other := p.sources[identity]; other != "" {
		err = fmt.Errorf("%s is also copied to %s", other, name)
	}
	if err = cmp.Or(err, copytype.Check(def)); err != nil {
		p.report(tablecopy.Problem{Message: fmt.Sprintf("%s cannot be copied: %v.", from, err),
			Fix: "Leave the table out, or rename it."})
		return nil
	}
	p.sources[identity] = from
	claim := sourceTable{source.Schema, source.Name}.String()
	p.states = append(p.states, p.storeRow(p.claimID(d.quoted), claim))
	allowed, err := p.inspect(ctx, d)
	if err != nil {
		return err
	}
	state := copyState{Table: name.String()}
	statements, problems := p.migration(d, def, &state)
	p.report(problems...)
	if out.Exists = d.table != nil; out.Exists && allowed {
		if out.HasRows, err = p.hasRows(ctx, d); out.HasRows && p.claimed {
			var owner string
			owner, err = p.readRow(ctx, p.claimID(d.quoted))
			out.Foreign = owner != claim
		}
		return err
	} else if out.Exists {
		return nil
	}
	first, err := p.prerequisites(ctx, d, def, p.seen)
	p.DDL, p.states = append(append(p.DDL, first...), statements...), append(p.states, p.storeState(d, state))
	if err != nil && !allowed && !transient(err) { // the missing right is reported
		return nil
	}
	if err != nil || len(first) == 0 {
		return err
	}
	return p.checkExtensions(ctx, def)
}

// checkExtensions reports the extensions that are missing, and that the user cannot create.
func (p *copyPlanner) checkExtensions(ctx context.Context, def *tablecopy.Definition) error {
	for _, t := range def.Types {
		if t.Extension == "" || !p.userTypes {
			continue
		}
		rows, err := p.session.texts(ctx, "SELECT 1 FROM pg_available_extension_versions v WHERE name = "+
			p.literal(t.Extension)+" AND (installed OR current_setting('is_superuser')::bool OR "+
			"to_jsonb(v)->>'trusted' = 'true' AND has_database_privilege(current_database(), 'CREATE'))")
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			p.report(tablecopy.Problem{Fix: p.createType(t) + ";",
				Message: "The target lacks the extension " + t.Extension + ", which an administrator must install."})
		}
	}
	return nil
}

func postgresRights(ctx context.Context, k *copier, d *target) ([]tablecopy.Problem, error) {
	schema := "coalesce(current_schema(), 'public')"
	if d.name.Schema != "" {
		schema = literalText(d.name.Schema)
	}
	message := "The target's user may not create tables in the schema " + cmp.Or(d.name.Schema, "of its search path")
	query := `SELECT CASE WHEN n.oid IS NULL THEN format('CREATE SCHEMA %I AUTHORIZATION %I;', name, current_user)
		ELSE format('GRANT USAGE, CREATE ON SCHEMA %I TO %I;', name, current_user) END
		FROM (SELECT ` + schema + `::text AS name) s LEFT JOIN pg_namespace n ON n.nspname = name
		WHERE NOT coalesce(has_schema_privilege(n.oid, 'CREATE') AND has_schema_privilege(n.oid, 'USAGE'),
			has_database_privilege(current_database(), 'CREATE'))`
	if d.table != nil {
		message = "The target's user does not own the table " + d.name.String()
		query = "SELECT format('ALTER TABLE %s OWNER TO %I;', oid::regclass, current_user) FROM pg_class " +
			"WHERE NOT pg_has_role(relowner, 'USAGE') AND oid = " + d.table.id
	}
	rows, err := k.session.texts(ctx, query)
	if len(rows) == 0 {
		return nil, err
	}
	return []tablecopy.Problem{{Message: message + ".", Fix: rows[0]}}, err
}

// mysqlRights prepares statements without running them. The server checks rights, also those of roles, before it looks
// for the table.
func mysqlRights(ctx context.Context, k *copier, d *target) ([]tablecopy.Problem, error) {
	for _, format := range []string{"CREATE TABLE %s (a INT)", "SELECT 1 FROM %s", "DELETE FROM %s",
		"INSERT INTO %s (a) VALUES (1) ON DUPLICATE KEY UPDATE a = 1"} {
		_, err := k.session.(*mySQL).prepare(ctx, fmt.Sprintf(format, d.quoted))
		if transient(err) {
			return nil, err
		}
		if code := database.Code(err); code != "1142" && code != "1044" {
			continue
		}
		rows, err := k.session.texts(ctx, "SELECT CURRENT_USER()")
		if err != nil {
			return nil, err
		}
		at, name := strings.LastIndexByte(rows[0], '@'), cmp.Or(d.name.Catalog, k.c.Server.Database)
		return []tablecopy.Problem{{Message: "The target's user may not create and write tables in " + name + ".",
			Fix: "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER, DROP ON " + k.quote(name) + ".* TO " +
				k.quote(rows[0][:max(at, 0)]) + "@" + k.quote(rows[0][at+1:]) + ";"}}, nil
	}
	return nil, nil
}
