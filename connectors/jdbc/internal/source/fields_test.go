package source

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/file/faketask"
	"github.com/troupeio/troupe/connectors/internal/database"
)

// readOnce returns the records of one run over the tables or the query, and the error that ended it.
func readOnce(t *testing.T, task *Task) (all []data.Record, err error) {
	t.Helper()
	for {
		recs, wait, err := task.step(t.Context())
		if all = append(all, recs...); err != nil || wait > 0 {
			return all, err
		}
	}
}

// readSetup runs statements in an empty database, and then reads once what change selects.
func readSetup(t *testing.T, kind, parameters string, change func(*Config), setup ...string) ([]data.Record, error) {
	t.Helper()
	url, user := urlOf(t, kind)
	c := base(t, url+parameters, user)
	change(&c)
	db := connect(t, c.Server)
	if c.Server.Kind == database.MySQL {
		db.run("SET sql_mode = 'ALLOW_INVALID_DATES'")
	}
	db.run(setup...)
	task, err := begin(t, faketask.New(), c)
	if err != nil {
		return nil, err
	}
	return readOnce(t, task)
}

// readColumn reads a table whose column c has the given values, which " | " separates.
func readColumn(t *testing.T, kind, parameters, column, values string, change func(*Config)) ([]data.Record, error) {
	t.Helper()
	setup := []string{"CREATE TABLE things (id int PRIMARY KEY, c " + column + ")"}
	for i, literal := range strings.Split(values, " | ") {
		setup = append(setup, fmt.Sprintf("INSERT INTO things VALUES (%d, %s)", i, literal))
	}
	return readSetup(t, kind, parameters, func(c *Config) {
		if c.Tables = []database.Name{{Table: "things"}}; change != nil {
			change(c)
		}
	}, setup...)
}

// typedValues prints a field of each record as type:value, after checking that the converter accepts the record.
func typedValues(t *testing.T, recs []data.Record, name string) string {
	t.Helper()
	var out []string
	for i := range recs {
		r := &recs[i]
		if err := shown(r).ConverterError; err != "" {
			t.Errorf("record %d: %s", i, err)
		}
		f := r.ValueSchema.Field(name)
		if f == nil {
			out = append(out, "absent")
			continue
		}
		kind, v := strings.ToLower(f.Schema.Type().String()), r.Value.Struct().Values()[f.Index]
		if name := f.Schema.Name(); name != "" {
			kind = name[strings.LastIndexByte(name, '.')+1:]
		}
		value := strings.Trim(text(shown(r).Value[name]), `"`)
		if v.Kind() == data.KindDecimal {
			value = v.Decimal().PlainString()
		}
		out = append(out, kind+":"+value)
	}
	return strings.Join(out, " ")
}

func mapping(name string) func(*Config) { return func(c *Config) { c.Numeric = name } }

// TestValuesArriveUnchanged has values that the field of the JDBC connectors does not hold.
func TestValuesArriveUnchanged(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind, column, values, want string
		change                     func(*Config)
	}{
		{"sqlite", "NUMERIC(10,2)", "5 | 0.99", "Decimal:5.00 Decimal:0.99", nil},
		{"sqlite", "NUMERIC(10,2)", "5 | 7", "int32:5 int32:7", nil},
		{"sqlite", "NUMERIC(10,2)", "5 | 0.99", "float64:5.0 float64:0.99", mapping("best_fit")},
		{"sqlite", "DECIMAL(10,2)", "1.5 | 0.125", "Decimal:1.500 Decimal:0.125", nil},
		{"sqlite", "NUMERIC", "32.38 | 22", "float64:32.38 float64:22.0", nil},
		{"sqlite", "NUMERIC", "NULL | 5 | 1.5", "float64:null float64:5.0 float64:1.5", mapping("precision_only")},
		{"sqlite", "NUMERIC", "9007199254740993 | 1.25", "Decimal:9007199254740993.0 Decimal:1.25", nil},
		{"sqlite", "INTEGER", "1 | 4294967297", "int64:1 int64:4294967297", nil},
		{"sqlite", "INTEGER", "1 | '' | '12abc'", "string:1 string: string:12abc", nil},
		{"sqlite", "TINYINT", "1 | 70000", "int64:1 int64:70000", nil},
		{"sqlite", "BOOLEAN", "1 | 2", "int64:1 int64:2", nil},
		{"sqlite", "BOOLEAN", "0 | 'true'", "string:0 string:true", nil},
		{"sqlite", "REAL", "0.1 | 2.5", "float32:0.1 float32:2.5", nil},
		{"sqlite", "REAL", "0.1 | 48.8583701", "float64:0.1 float64:48.8583701", nil},
		{"sqlite", "DOUBLE", "0.5 | 'n/a'", "string:0.5 string:n/a", nil},
		{"sqlite", "TEXT", "'a' | x'ff'", "bytes:YQ== bytes:/w==", nil},
		{"sqlite", "TIME", "NULL | '12:34'", "string:null string:12:34", nil},
		{"sqlite", "DATETIME", "'1970-01-02' | '1970-01-01 00:00:01'", "Timestamp:86400000 Timestamp:1000", nil},
		{"sqlite", "DATETIME", "'1970-01-02 00:00:00'", "Date:1", nil},
		{"sqlite", "DATE", "'1970-01-02' | 79200000", "Date:1 Date:1",
			func(c *Config) { c.Server.Zone = zone(t, "Europe/Helsinki") }},
		{"sqlite", "TIMESTAMP", "'2024-01-01 10:00:00' | 'soon'", "string:2024-01-01 10:00:00 string:soon", nil},

		{"postgresql", "numeric", "1 | 12.50 | 0.001 | 2", "Decimal:1 Decimal:12.50 Decimal:0.001 Decimal:2.000", nil},
		{"postgresql", "numeric", "1 / 4.0", "Decimal:0.2500", nil},
		{"postgresql", "numeric", "1 | 1000 | 12.75", "int8:1 int64:1000 float64:12.75", mapping("best_fit")},
		{"postgresql", "numeric", "1.0 | 12.75", "int8:1 Decimal:12.75", mapping("precision_only")},
		{"postgresql", "numeric", "1e20", "Decimal:100000000000000000000", mapping("best_fit")},
		{"postgresql", "numeric(18,2)", "1234567890123456.50 | 9999999999999999.99",
			"float64:1.2345678901234565E15 Decimal:9999999999999999.99", mapping("best_fit")},
		{"postgresql", "numeric(18,2)", "9999999999999999.99", "float64:1.0E16", mapping("best_fit_eager_double")},
		{"postgresql", "money", "1.5 | '92233720368547758.07'", "float64:1.5 Decimal:92233720368547758.07", nil},
		{"postgresql", "timestamp", "'9999-12-31'", "string:253402214400000000000",
			func(c *Config) { c.Granularity = "nanos_string" }},

		{"mariadb", "BIT(16)", "5 | 32769", "int8:5 int64:32769", nil},
		{realMySQL, "BIT(64)", "300 | 18446744073709551615", "int64:300 Decimal:18446744073709551615", nil},
		{"mariadb", "BIGINT UNSIGNED", "1 | 18446744073709551615 | 2", "int64:1 Decimal:18446744073709551615 Decimal:2", nil},
		{realMySQL, "BIGINT UNSIGNED", "18446744073709551615", "Decimal:18446744073709551615", nil},
		{"mariadb", "TINYINT(1)", "1 | 2 | 0", "boolean:true int64:2 int64:0", nil},
		{realMySQL, "FLOAT", "0.1 | 1234567 | 48.85837", "float32:0.1 float32:1234567.0 float32:48.85837", nil},
		{"mysql", "YEAR", "0", "Date:-719528", func(c *Config) { c.Gregorian = true }},
		{"mariadb", "DATETIME NOT NULL", "'1970-01-02' | '0000-00-00'", "Timestamp:86400000 Timestamp:null", nil},
	} {
		t.Run(c.kind+" "+c.column, func(t *testing.T) {
			t.Parallel()
			recs, err := readColumn(t, c.kind, "", c.column, c.values, c.change)
			if got := typedValues(t, recs, "c"); err != nil || got != c.want {
				t.Errorf("%s is %s, %v; want %s", c.values, got, err, c.want)
			}
		})
	}
}

func TestZeroDateInRequiredColumn(t *testing.T) {
	t.Parallel()
	recs, err := readColumn(t, realMySQL, "?zeroDateTimeBehavior=convertToNull", "DATE NOT NULL",
		"'1970-01-02' | '0000-00-00' | '1970-01-03'", nil)
	if got, want := typedValues(t, recs, "c"), "Date:1 Date:null Date:2"; err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

// TestUnsendableValues wants no record and an error that names the column, from both classes.
func TestUnsendableValues(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ kind, column, value, granularity, cause string }{
		{"postgresql", "numeric(5,2)", "'NaN'", "", "NaN"},
		{"postgresql", "date", "'infinity'", "", "infinite"},
		{"postgresql", "timestamp", "'9999-12-31'", "nanos_long", "timestamp.granularity"},
		{"postgresql", "timestamptz", "'infinity'", "micros_iso_datetime_string", "infinite"},
		{"postgresql", "int[]", "'{{1,2},{3,4}}'", "", "dimension"},
		{"postgresql", "text[]", "'{{a},{b}}'", "", "dimension"},
		{"mysql", "DATE", "'0000-00-00'", "", "zeroDateTimeBehavior"},
		{"mariadb", "DATE", "'2024-02-31'", "", "not a valid date"},
		{"mariadb", "DATE", "'2024-00-00'", "", "not a valid date"},
		{realMySQL, "TIME", "'-01:00:00'", "", "time of day"},
		{"mariadb", "TIME", "'838:59:59'", "", "time of day"},
		{"sqlite", "TEXT", "CAST(x'e9' AS TEXT)", "", "UTF-8"},
	} {
		for _, confluent := range []bool{false, true} {
			t.Run(c.kind+" "+c.column, func(t *testing.T) {
				t.Parallel()
				recs, err := readColumn(t, c.kind, "", c.column, c.value, func(conf *Config) {
					conf.Confluent, conf.Granularity, conf.Complex = confluent, c.granularity, true
				})
				if want := `column c .*things.*` + c.cause; len(recs) > 0 || err == nil ||
					!regexp.MustCompile(want).MatchString(err.Error()) {
					t.Errorf("got %s, %v; want an error like %s", typedValues(t, recs, "c"), err, want)
				}
			})
		}
	}
}

// A misfit after the rows that are read ahead widens the field there, and the next poll keeps the wider field.
func TestWidenedFieldStays(t *testing.T) {
	t.Parallel()
	url, user := urlOf(t, "sqlite")
	c := base(t, url, user)
	c.Tables, c.Mode, c.Incrementing[""] = []database.Name{{Table: "things"}}, Incrementing, "id"
	db := connect(t, c.Server)
	last := strconv.Itoa(aheadRows + 10)
	db.run("CREATE TABLE things (id INTEGER PRIMARY KEY, c NUMERIC(10,2))",
		"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < "+last+") "+
			"INSERT INTO things SELECT i, iif(i = "+last+", 0.99, 5) FROM n")
	task, err := begin(t, faketask.New(), c)
	if err != nil {
		t.Fatal(err)
	}
	recs, err := readOnce(t, task)
	if err != nil || len(recs) != aheadRows+10 {
		t.Fatal(len(recs), err)
	}
	db.run("INSERT INTO things (c) VALUES (7)")
	task.readers[0].last = time.Time{}
	later, err := readOnce(t, task)
	got, want := typedValues(t, append(recs[len(recs)-2:], later...), "c"), "int32:5 Decimal:0.99 Decimal:7.00"
	if err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

var shop = []string{
	"CREATE TABLE orders (id int NOT NULL PRIMARY KEY, customer int)",
	"CREATE TABLE customers (id int NOT NULL PRIMARY KEY, name varchar(9) NOT NULL)",
	"INSERT INTO customers VALUES (1, 'Ada')",
	"INSERT INTO orders VALUES (1, 1), (2, 1), (3, NULL), (4, 1)",
}

var serverKinds = []string{"postgresql", "mariadb", realMySQL, "sqlite"}

// An outer join gives each row once and one schema, in which only the joined side is optional.
func TestOuterJoinHasOneSchema(t *testing.T) {
	t.Parallel()
	for _, kind := range serverKinds {
		for _, from := range []string{"orders o LEFT JOIN customers c", "customers c RIGHT OUTER JOIN orders o"} {
			t.Run(kind, func(t *testing.T) {
				t.Parallel()
				recs, err := readSetup(t, kind, "", func(c *Config) {
					c.Query = "SELECT o.id, c.name FROM " + from + " ON c.id = o.customer ORDER BY o.id"
				}, shop...)
				want := "string:Ada string:Ada string:null string:Ada"
				if got := typedValues(t, recs, "name"); err != nil || got != want {
					t.Fatalf("got %s, %v; want %s", got, err, want)
				}
				if s := recs[0].ValueSchema; s != recs[3].ValueSchema || s.Field("id").Schema.Optional() {
					t.Errorf("got the schemas %s and %s", s, recs[3].ValueSchema)
				}
			})
		}
	}
}

// An expression has no declared length, so its first value decides.
func TestBitExpressions(t *testing.T) {
	t.Parallel()
	recs, err := readSetup(t, "postgresql", "", func(c *Config) { c.Query = "SELECT B'1' AS one, B'101' AS three" })
	got := typedValues(t, recs, "one") + " " + typedValues(t, recs, "three")
	if err != nil || got != "boolean:true bytes:MTAx" {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestColumnsWithOneName(t *testing.T) {
	t.Parallel()
	for _, kind := range serverKinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			recs, err := readSetup(t, kind, "", func(c *Config) {
				c.Query = "SELECT o.id, c.id, o.id FROM orders o JOIN customers c ON c.id = o.customer WHERE o.id > 1 ORDER BY 1"
			}, shop...)
			if err != nil || len(recs) != 2 {
				t.Fatal(len(recs), err)
			}
			if got, want := text(shown(&recs[1]).Value), `{"id":4,"id_2":1}`; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestSkippedColumnsAreALoss(t *testing.T) {
	t.Parallel()
	for _, report := range []bool{true, false} {
		url, user := urlOf(t, "postgresql")
		c := base(t, url, user)
		c.Query, c.ReportSkipped = "SELECT 1 AS id, '::1'::inet AS address", report
		tc := faketask.New()
		task, err := begin(t, tc, c)
		if err != nil {
			t.Fatal(err)
		}
		if recs, err := readOnce(t, task); err != nil || len(recs) != 1 {
			t.Fatal(len(recs), err)
		}
		if got := fmt.Sprint(tc.Losses()); strings.Contains(got, "address (inet)") != report {
			t.Errorf("with ReportSkipped=%t the losses are %s", report, got)
		}
	}
}

func TestComplexTypes(t *testing.T) {
	t.Parallel()
	columns := []struct{ column, value, want string }{
		{"int[]", "'{1,NULL,-3}'", "array:[1,null,-3]"},
		{"bigint[]", "'{}'", "array:[]"},
		{"text[]", `ARRAY['a,b', NULL, 'NULL', '"', '']`, `array:["a,b",null,"NULL","\"",""]`},
		{"timestamp[]", "'{1970-01-02}'", "array:[86400000]"},
		{"numeric[]", "'{1.50}'", `array:[{"scale":2,"value":"AJY="}]`},
		{"inet[]", "'{10.0.0.1}'", `array:["10.0.0.1"]`},
		{"jsonb[]", "ARRAY['[1]'::jsonb]", `array:["[1]"]`},
		{"hstore[]", "ARRAY['a=>1'::hstore]", `array:[{"a":"1"}]`},
		{"box[]", "'{(1,1),(0,0);(2,2),(0,0)}'", "string:{(1,1),(0,0);(2,2),(0,0)}"},
		{"hstore", "'b=>NULL, a=>1'", `map:{"a":"1","b":null}`},
		{"citext", "'Ada'", "string:Ada"},
		{"inet", "'10.0.0.1/8'", "string:10.0.0.1/8"},
		{"interval", "'1 day 02:03:04'", "string:1 day 02:03:04"},
		{"jsonb", "'[1]'", "Json:[1]"},
	}
	var definitions, values []string
	for i, c := range columns {
		definitions, values = append(definitions, fmt.Sprintf("c%d %s", i, c.column)), append(values, c.value)
	}
	read := func(complex bool, hstore string) []data.Record {
		recs, err := readSetup(t, "postgresql", "", func(c *Config) {
			c.Tables, c.Complex, c.Hstore = []database.Name{{Table: "things"}}, complex, hstore
		}, "CREATE EXTENSION hstore", "CREATE EXTENSION citext",
			"CREATE TABLE things ("+strings.Join(definitions, ", ")+")",
			"INSERT INTO things VALUES ("+strings.Join(values, ", ")+")")
		if err != nil || len(recs) != 1 {
			t.Fatal(len(recs), err)
		}
		return recs
	}
	recs := read(true, "map")
	for i, c := range columns {
		if got := typedValues(t, recs, "c"+strconv.Itoa(i)); got != c.want {
			t.Errorf("%s is %s, want %s", c.column, got, c.want)
		}
	}
	if got, want := shown(&read(true, "json")[0]).Value["c9"], `{"a":"1","b":null}`; got != want {
		t.Errorf("hstore as JSON is %s, want %s", got, want)
	}
	if got, want := text(shown(&read(false, "map")[0]).Value), `{"c13":"[1]"}`; got != want {
		t.Errorf("by default the record is %s, want %s", got, want)
	}
}
