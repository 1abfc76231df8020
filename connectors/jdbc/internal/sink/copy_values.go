package sink

import (
	"math"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/logical"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// watchCopied handles the values of a source that the nearest type of the target lacks.
func (t *tables) watchCopied(col *column, def *tablecopy.Definition, tab *table, tc *tableColumn) {
	switch k := t.copier; {
	case col.kind == data.KindFloat32 || col.kind == data.KindFloat64:
		if k.server.MariaDB || t.c.dialect().dynamicTypes {
			t.watchZeroSign(col, tab.name.String()+"."+tc.name)
		}
	case col.kind == data.KindString && col.to.class == jsonClass && t.c.dialect().floatJSON:
		t.watchJSONDoubles(col, tab.name.String()+"."+tc.name)
	case col.kind == data.KindString && k.lacksZeroDates(def, tc.typ):
		refusal := k.refuseZeroDate(tab, tc)
		col.then(func(v data.Value) (data.Value, error) {
			if _, invalid := logical.InvalidDate(v); invalid {
				return v, refusal
			}
			return v, nil
		})
	}
}

func isNegativeZero(v data.Value) bool { return v.Float() == 0 && math.Signbit(v.Float()) }

func (t *tables) watchZeroSign(col *column, name string) {
	watch := t.findings.watch(isNegativeZero, connectors.Finding{Code: finding.ValueChanged, Subject: name,
		Message: "Negative zeros became 0 in the column " + name + ", because the target cannot store their sign.",
		Cure:    advice.Outside("Replace them with 0 in the source, and dismiss this finding.")})
	col.then(func(v data.Value) (data.Value, error) {
		watch(v)
		return v, nil
	})
}

func (t *tables) watchJSONDoubles(col *column, name string) {
	risks := []connectors.Finding{{Code: finding.ColumnInexact, Subject: name,
		Message: "The column " + name + " has doubles inside JSON whose last digits MySQL's parser can change.",
		Cure:    advice.Outside("If those digits matter, store such numbers as strings in the source.")}}
	col.then(func(v data.Value) (data.Value, error) {
		if risks != nil && anyLongFloat(v.Str(), roundsTwice) {
			connectors.SetRisks(t.findings.tc, finding.ColumnInexact+" "+name, risks)
			risks = nil
		}
		return v, nil
	})
}

// roundsTwice reports whether a number's digits or its power of ten are inexact as a double. MySQL multiplies the two.
func roundsTwice(number string) bool {
	const exactDigits, exactPower = 1 << 53, 22
	mantissa, exponent, _ := strings.Cut(strings.ToLower(strings.TrimPrefix(number, "-")), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits, err := strconv.ParseUint(whole+fraction, 10, 64)
	power, _ := strconv.Atoi(exponent) // 0 if there is none
	power -= len(fraction)
	return err != nil || digits > exactDigits || power > exactPower || power < -exactPower
}

// lacksZeroDates reports whether the source can have dates that a type of the target cannot hold.
func (k *copier) lacksZeroDates(def *tablecopy.Definition, typ string) bool {
	return k.userTypes && def.Server != tablecopy.PostgreSQL && (typ == "date" || strings.HasPrefix(typ, "timestamp"))
}

// zeroDateError has a remedy that changes the target, because a fix in the source leaves the record in its topic.
type zeroDateError struct{ remedy }

func (*zeroDateError) Error() string { return "PostgreSQL cannot store a zero or invalid date" }

func (k *copier) refuseZeroDate(tab *table, tc *tableColumn) error {
	sql := "ALTER TABLE " + tab.quoted + " ALTER " + k.quote(tc.name) + " TYPE text"
	if strings.HasSuffix(tc.typ, " with time zone") {
		sql += " USING " + k.quote(tc.name) + " AT TIME ZONE 'UTC'"
	}
	cure := "To keep such dates as text, run this SQL on the target, and restart the task: " + sql + ";"
	return &zeroDateError{fix(". "+cure, advice.Restart(cure))}
}

// wanted returns the columns that an existing table needs. A date stays text after the cure of a [zeroDateError].
func (k *copier) wanted(d *target, def *tablecopy.Definition) []tablecopy.Column {
	columns := k.columns(def, k.server)
	for i, c := range columns {
		if tc := k.find(d.table, c.Name); tc != nil && tc.typ == "text" && k.lacksZeroDates(def, c.Type) {
			columns[i].Type = tc.typ
		}
	}
	return columns
}
