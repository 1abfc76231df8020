package server

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/advice"
)

// Publish sets the replica identities, and creates or updates the publication. It changes only what differs, so a
// user who owns nothing can run a connector that is already set up. It reports whether it created the publication.
// Before it does, it passes warn the tables that the application will no longer be able to update.
//
// Call it before creating the slot: the server cannot decode changes that are older than the publication.
func (s *Server) Publish(ctx context.Context, conn *pgx.Conn, log *slog.Logger, warn func([]connectors.Finding),
) (created bool, err error) {
	in, err := s.inventory(ctx, conn)
	if err != nil {
		return false, err
	}
	statements, err := s.publicationStatements(in)
	if err != nil {
		return false, err
	}
	for _, t := range in.tables {
		if statement := s.identityStatement(t); statement != "" {
			log.Info("Setting a replica identity", "statement", statement)
			if _, err := conn.Exec(ctx, statement); err != nil {
				return false, s.Wrap(refusal(err, statement, identitySetting),
					"setting the replica identity of %s", t.ID)
			}
		}
	}
	if len(statements) == 0 {
		return false, nil
	}
	if !in.exists {
		warn(s.identityRisks(in))
	}
	script := strings.Join(statements, "; ") // one transaction
	log.Info("Setting up the publication", "statement", script)
	_, err = conn.Exec(ctx, script)
	if code := database.Code(err); !in.exists && (code == "42710" || code == "23505") {
		return s.Publish(ctx, conn, log, warn) // another connector has just created it
	}
	return !in.exists, s.Wrap(refusal(err, script, PublicationModeSetting), "setting up the publication %s",
		s.Publication)
}

// refusal adds advice to the error of a statement that the user may not run.
func refusal(err error, statement, setting string) error {
	switch database.Code(err) {
	case "42501", "25006": // insufficient_privilege, read_only_sql_transaction
		if len(statement) > 500 {
			statement = strings.ToValidUTF8(statement[:500], "") + " ..."
		}
		cure := advice.Restart("Run this on the primary as a user with the privilege: " + statement)
		return advice.Hinted(fmt.Errorf("%w. %s", err, cure.Text), ". "+cure.Text, advice.Permission, cure,
			advice.Edit("Or change "+setting+".", setting))
	}
	return err
}

// publicationStatements returns the statements that make the publication match publication.autocreate.mode.
func (s *Server) publicationStatements(in *inventory) ([]string, error) {
	var wanted, missing, extra []string
	dropped := func(t *Table) bool { return t.member && !t.captured }
	for _, t := range in.tables {
		name := "ONLY " + t.quoted()
		switch {
		case t.captured && !t.unlogged:
			wanted = append(wanted, name)
			// A partition that is published only through a table that is being dropped needs its own entry.
			if !t.member && (!t.published || t.under(dropped)) {
				missing = append(missing, name)
			}
		case t.member:
			extra = append(extra, name)
		}
	}
	if s.mode == modeFiltered && len(wanted) == 0 && !in.allTables {
		f := s.settings.NoMatch(in.ids())
		if f == nil {
			f = &connectors.Finding{Message: "No table matches the filters other than unlogged ones.",
				Cure: advice.Outside("Run ALTER TABLE ... SET LOGGED.")}
		}
		// The task connects again until a table matches.
		return nil, advice.With(connectors.Retriable(fmt.Errorf("the publication %s would be empty. %s", s.Publication,
			f.Message)), advice.NoMatch, f.Cure)
	}
	name := quote(s.Publication)
	if in.exists {
		var statements []string
		if s.mode == modeFiltered && !in.allTables {
			// ADD and DROP keep the row filters and column lists of the other tables, which SET would remove.
			if len(missing) > 0 {
				statements = append(statements, "ALTER PUBLICATION "+name+" ADD TABLE "+strings.Join(missing, ", "))
			}
			if len(extra) > 0 {
				statements = append(statements, "ALTER PUBLICATION "+name+" DROP TABLE "+strings.Join(extra, ", "))
			}
		}
		return statements, nil
	}
	create := "CREATE PUBLICATION " + name
	switch s.mode {
	case modeDisabled:
		return nil, Fatal(fmt.Sprintf("The publication %s does not exist in the database %s, and %s is disabled",
			s.Publication, s.Database, PublicationModeSetting), advice.NotFound,
			advice.Restart("Run "+create+" FOR TABLE with the tables to capture, and restart the task."),
			advice.Edit("Or correct publication.name.", PublicationSetting))
	case modeAllTables:
		create += " FOR ALL TABLES"
	case modeFiltered:
		create += " FOR TABLE " + strings.Join(wanted, ", ")
	}
	if in.viaRoot {
		create += " WITH (publish_via_partition_root = true)"
	}
	return []string{create}, nil
}

// identityRule returns the first rule of replica.identity.autoset.values for a table, or nil.
func (s *Server) identityRule(t *Table) *identityRule {
	for i, rule := range s.identities {
		if t.captured && rule.tables.Match(t.ID.String()) {
			return &s.identities[i]
		}
	}
	return nil
}

// identityStatement returns the statement that gives a table its configured replica identity, or "".
func (s *Server) identityStatement(t *Table) string {
	rule := s.identityRule(t)
	if rule == nil || rule.kind == t.identity && (rule.kind != 'i' || identifier(rule.index) == t.identityName) {
		return ""
	}
	identity := map[byte]string{'d': "DEFAULT", 'f': "FULL", 'n': "NOTHING",
		'i': "USING INDEX " + quote(identifier(rule.index))}[rule.kind]
	return "ALTER TABLE " + t.quoted() + " REPLICA IDENTITY " + identity
}
