// Package column maps the columns of MySQL and MariaDB to fields, and converts their values. One converter serves a
// column's cells in the binlog and its text in a snapshot.
package column

// Kind is the form of a [Cell].
type Kind uint8

// The kinds of cells.
const (
	Null Kind = iota
	// Text is a value of the text protocol in Bytes, read in utf8mb4 and UTC.
	Text
	// Int is an integer (sign-extended), a year, an ENUM's index, or the bits of a SET or BIT.
	Int
	// Float is a FLOAT or DOUBLE.
	Float
	// Scaled is a DECIMAL's unscaled value in Int.
	Scaled
	// Decimal is a DECIMAL's digits in Bytes, with all digits of its scale.
	Decimal
	// Bytes is a string as it is stored: unpadded, in the column's character set, and possibly compressed.
	Bytes
	// JSON is the text of a value of MySQL's JSON type in Bytes.
	JSON
	// Date is a DATE or DATETIME in Year through Micro.
	Date
	// Duration is a TIME's microseconds in Int.
	Duration
	// Instant is a TIMESTAMP's seconds in Int and its fraction in Micro. Both are 0 for the zero date.
	Instant
)

// TypedJSON marks a document with dates, times or binary values, which its text shows as strings. It is the Int of a
// JSON cell, and the first byte of a Text cell.
const TypedJSON = ' '

// Cell is a column's value in one row, decoded as far as is possible without the table's definition.
type Cell struct {
	Kind                             Kind
	Month, Day, Hour, Minute, Second uint8
	Year                             uint16
	Micro                            uint32
	Int                              int64
	Float                            float64
	// Bytes is borrowed. Converters copy what they keep.
	Bytes []byte
}
