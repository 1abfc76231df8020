package sink

import (
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/advice"
)

// Advice returns the cause and the cure of a failed statement, if they are known.
func (e *statementError) Advice() advice.Advice {
	if refused(e.err) {
		return advice.Advice{}
	}
	if r := statementRemedy(e.err); r.hint != "" {
		return advice.Advice{Cause: advice.SchemaMismatch, Cures: r.cures, Hint: r.hint}
	}
	return database.AdviceOf(e.err)
}

// DescribesCause implements errtext.Complete: the driver's own text would repeat the message, with details of the row.
func (e *statementError) DescribesCause() {}

// adviseRefusedRow names the cause of a refused row while it is retried. The worker names it only for a failure.
func adviseRefusedRow(err error) error {
	if connectors.ClassOf(err) != connectors.Poison || advice.Of(err).Cause != "" {
		return err
	}
	return advice.With(err, advice.BadRecord)
}

// remedy is the fix for an error of the sink: as a clause that ends the error's text, and as data.
type remedy struct {
	hint  string
	cures []advice.Cure
}

func fix(hint string, cures ...advice.Cure) remedy { return remedy{hint, cures} }

// refusal is the package's refusal with the remedy.
func (r remedy) refusal(cause advice.Cause, format string, args ...any) error {
	return advice.Hinted(refusal(format+"%s", append(args, r.hint)...), r.hint, cause, r.cures...)
}

// unfit is the package's unfit with the remedy.
func (r remedy) unfit(format string, args ...any) error {
	return advice.Hinted(unfit(format+"%s", append(args, r.hint)...), r.hint, advice.BadRecord, r.cures...)
}

var (
	rename = fix("; "+renameCure, advice.Edit("Choose another table name with table.name.format, or rename the topic "+
		"with the RegexRouter transform.", "table.name.format"))
	leaveOut = advice.Edit("To leave fields out, list the others in fields.whitelist.", "fields.whitelist")
	editKey  = advice.Edit("Name the columns of the table's key with pk.mode and pk.fields.", "pk.mode", "pk.fields")
)

// missingTable returns the remedy for a missing table. canCreate reports whether the records have a schema from which
// auto.create can create it. That cure is last: after a rename it splits the rows over two tables.
func missingTable(hint string, canCreate bool) remedy {
	r := fix(hint, advice.Restart("Create the table or restore its name, then restart the task."),
		advice.Edit("If the table has another name now, set table.name.format to it.", "table.name.format"))
	if canCreate {
		r.cures = append(r.cures, advice.Set("To write to a new, empty table, set auto.create=true.", "auto.create", "true"))
	}
	return r
}

// missingColumns returns the remedy for missing columns. canAdd reports whether auto.evolve can add them.
func missingColumns(hint string, canAdd bool) remedy {
	r := fix(hint, advice.Restart("Add the columns to the table, then restart the task."))
	if canAdd {
		r.cures = append(r.cures, advice.Set("To have the sink add them, set auto.evolve=true.", "auto.evolve", "true"))
	}
	r.cures = append(r.cures, leaveOut)
	return r
}
