package sink

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// Without REPLICA IDENTITY FULL, PostgreSQL logs only the key of a deleted row, and no former row for most updates.
// Debezium's format fills the other columns with null, their default or zero. An id from them selects the wrong row.

const wholeRowsCure = "Use the fields of the record's key as id columns, or run ALTER TABLE … REPLICA IDENTITY FULL " +
	"on the source table."

// zeroText matches the zeros of the types that are strings in records: numbers, times, intervals and hstore.
var zeroText = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(|0(\.0+)?|AA==|\{}|P(T?0[YMDHS])+|(1970-01-01|00:00)[T0:.]*Z?|0{8}-[0-]+)$`)
})

func fromPostgres(e *event) bool {
	return logical.Member(logical.Member(e.Value, "source"), "connector").Str() == "postgresql"
}

// checkFormer refuses an event whose former row has only fillers outside of the record's key.
func (k *keys) checkFormer(e *event) error {
	flattened := e.op == remove && !logical.Member(e.Value, "__deleted").IsNull()
	if len(k.names) == 0 || !flattened && !fromPostgres(e) {
		return nil
	}
	for _, name := range appendNames(nil, e.before) {
		// Without a schema, the default of another column would pass for a real value.
		counts := e.before.Struct() != nil && !strings.HasPrefix(name, "__") || k.options.Find(k.columns, name) >= 0
		if counts && !slices.Contains(k.names, name) && !isFiller(e.before, name) {
			return nil
		}
	}
	return advice.With(data.Errorf("the former row's id is unknown: its columns outside of the record's key have only "+
		"zeros or defaults, as they do without REPLICA IDENTITY FULL"), advice.BadRecord, advice.Outside(wholeRowsCure+
		" In the second case, skip such records with errors.tolerance=all, and delete their rows yourself."))
}

// isFiller reports whether a field is null, zero or its default.
func isFiller(row data.Value, name string) bool {
	v := logical.Member(row, name)
	if st := row.Struct(); st != nil && v.Equal(st.Schema().Field(name).Schema.Default()) {
		return true
	}
	switch v.Kind() {
	case data.KindString:
		return zeroText().MatchString(v.Str())
	case data.KindBytes:
		return len(bytes.Trim(v.Bytes(), "\x00")) == 0
	case data.KindDecimal:
		return v.Decimal().Unscaled.Sign() == 0
	case data.KindStruct, data.KindMap: // the WKB of the point (0,0) has a header
		return !slices.ContainsFunc(appendNames(nil, v), func(n string) bool { return n != "wkb" && !isFiller(v, n) })
	}
	return v.Int() == 0 && v.Float() == 0 && len(v.Elems()) == 0
}

// assessUpdate keeps a risk open while a topic's updates cannot show a change of their id.
func (t *Task) assessUpdate(target *target, e *event) {
	blind := !target.keys.inKey && !isRow(e.before) && fromPostgres(e)
	var risks []connectors.Finding
	switch {
	case blind && target.blindTopic == "":
		target.blindTopic = e.OriginalTopic
		risks = []connectors.Finding{{Code: finding.UpsertKeyMismatch, Subject: target.Name,
			Message: "Updates of the table " + target.Name + " lack their former row, so a change of an id column " +
				"outside of the record's key leaves the old row behind.", Cure: advice.Outside(wholeRowsCure)}}
	case !blind && target.blindTopic == e.OriginalTopic:
		target.blindTopic = ""
	default:
		return
	}
	connectors.SetRisks(t.tc, "ids of "+target.Name, risks)
}
