package settings

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/unavailable"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// maxName bounds the length of a table's name.
const maxName = 1000

const topicVariable = "${topic}"

// Config is a valid configuration.
type Config struct {
	Values *configdef.Values
	Name   string
	// Catalog, Create and Write are properties of the catalog, of new tables and of writes, without their prefixes.
	Catalog, Create, Write map[string]string

	// Exactly one of Tables, TableFormat and Dynamic is set.
	Tables               []string
	TableFormat          string
	Dynamic              bool
	RouteField, CDCField []string // paths

	AutoCreate, Evolve, ForceOptional, IgnoreCase, ReplaceNull, Upsert bool
	// Copy reports whether tables follow the definitions in their records. It replaces AutoCreate and Evolve.
	Copy bool

	Placeholder *unavailable.Matcher // nil unless Upsert is set
	Interval    time.Duration
}

// Parse parses a connector's configuration.
func Parse(config map[string]string) (*Config, error) {
	v, err := keydef.Parse(Def(), config)
	if err != nil {
		return nil, err
	}
	path := func(name string) []string {
		return strings.FieldsFunc(v.String(name), func(r rune) bool { return r == '.' })
	}
	c := &Config{Values: v, Name: config["name"],
		Catalog: WithPrefix(config, CatalogPrefix),
		Create:  WithPrefix(config, createPrefix), Write: WithPrefix(config, writePrefix),
		Tables: configdef.Distinct(v.List(Tables)), TableFormat: v.String(TableFormat), Dynamic: v.Bool(Dynamic),
		RouteField: path(RouteField), CDCField: path(CDCField),
		AutoCreate: v.Bool(AutoCreate), Evolve: v.Bool(Evolve),
		ForceOptional: v.Bool(forceOptional), IgnoreCase: v.Bool(ignoreCase),
		Upsert: v.Bool(Upsert) || v.String(CDCField) != "", Interval: keydef.Millis(v.Long(Interval))}
	if c.Copy = v.Bool(tablecopy.TargetSetting); c.Copy {
		c.Upsert, c.AutoCreate, c.Evolve = true, true, false
	}
	c.ReplaceNull = v.Bool(ReplaceNull) && (v.Given(ReplaceNull) || !c.Upsert)
	if raw, err := unavailable.Parse(v.String(placeholder)); err == nil && c.Upsert {
		c.Placeholder = unavailable.NewMatcher(raw)
	}
	return c, nil
}

// WithPrefix returns the properties whose names have a prefix, without it.
func WithPrefix(properties map[string]string, prefix string) map[string]string {
	out := make(map[string]string)
	for name, value := range properties {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			out[rest] = strings.TrimSpace(value)
		}
	}
	return out
}

// Table has the settings of one table.
type Table struct {
	Name, Branch string
	IDColumns    []string
	PartitionBy  []meta.Term
	Route        *javaregex.Pattern // may be nil
}

// Table returns a table's own settings, completed with the defaults.
func (c *Config) Table(name string) Table {
	own := WithPrefix(c.Values.Originals(), tablePrefix+name+".")
	get := func(suffix string) string {
		if value, ok := own[suffix]; ok {
			return value
		}
		return c.Values.String(defaultPrefix + suffix)
	}
	t := Table{Name: name, Branch: cmp.Or(get("commit-branch"), meta.MainBranch),
		IDColumns: configdef.Distinct(configdef.SplitList(get("id-columns")))}
	t.PartitionBy, _ = meta.ParseTerms(get("partition-by")) // checkTables has validated both
	if pattern, ok := own["route-regex"]; ok {
		t.Route, _ = javaregex.Compile(pattern)
	}
	return t
}

// TableOf returns the table that TableFormat gives a topic.
func (c *Config) TableOf(topic string) string {
	return strings.ReplaceAll(c.TableFormat, topicVariable, strings.ReplaceAll(topic, ".", "_"))
}

// MayWrite reports whether a table's name can come from TableFormat, if that is set. Some catalogs change the case.
func (c *Config) MayWrite(name string) bool {
	prefix, _, _ := strings.Cut(c.TableFormat, "${")
	return strings.HasPrefix(strings.ToLower(name), strings.ToLower(prefix))
}

// CheckName checks the name of a table. Its errors do not quote the name.
func CheckName(name string) error {
	if len(name) > maxName || strings.ContainsFunc(name, func(r rune) bool { return r == '/' || unicode.IsControl(r) }) {
		return errors.New("a table's name has at most 1,000 bytes, and no slash or control character")
	}
	if parts := strings.Split(name, "."); len(parts) < 2 || slices.Contains(parts, "") {
		return errors.New("a table's name has the form namespace.table")
	}
	return nil
}

// IsPublic reports whether a setting outside of the definition never holds a secret.
func IsPublic(name string) bool {
	return name == createPrefix+"format-version" || strings.HasPrefix(name, tablePrefix) && slices.Contains(
		[]string{"route-regex", "id-columns", "partition-by", "commit-branch"}, name[strings.LastIndex(name, ".")+1:])
}

func checkRouting(v *configdef.Values) []*configdef.Error {
	listed, formatted, dynamic := len(v.List(Tables)) > 0, v.String(TableFormat) != "", v.Bool(Dynamic)
	switch routed := v.String(RouteField) != ""; {
	case listed == (formatted || dynamic), formatted && dynamic:
		return keydef.ErrorOnEach("Set exactly one of "+Tables+", "+TableFormat+" and "+Dynamic, Tables)
	case v.Bool(tablecopy.TargetSetting) != strings.Contains(v.String(TableFormat), "${source.table}"):
		return keydef.ErrorOnEach(tablecopy.TargetSetting+" and ${source.table} in "+TableFormat+" need each other",
			TableFormat)
	case dynamic && !routed:
		return keydef.ErrorOnEach(Dynamic+" needs "+RouteField, RouteField)
	case formatted && routed:
		return keydef.ErrorOnEach(RouteField+" cannot be combined with "+TableFormat, RouteField)
	}
	return nil
}

func checkTables(v *configdef.Values) (errs []*configdef.Error) {
	for _, name := range v.List(Tables) {
		if err := CheckName(name); err != nil {
			errs = append(errs, configdef.InvalidValue(Tables, name, err.Error()))
		}
	}
	own := WithPrefix(v.Originals(), tablePrefix)
	for _, name := range slices.Sorted(maps.Keys(own)) {
		var err error
		if strings.HasSuffix(name, ".partition-by") {
			_, err = meta.ParseTerms(own[name])
		} else if strings.HasSuffix(name, ".route-regex") {
			_, err = javaregex.Compile(own[name])
		}
		if err != nil {
			errs = append(errs, configdef.ErrorOn(Tables, "%s%s: %v", tablePrefix, name, err))
		}
	}
	return errs
}

func checkCatalog(v *configdef.Values) []*configdef.Error {
	switch err := Lacks(v.Originals()); {
	case err != nil:
		return []*configdef.Error{keydef.NeedsJar(catalogType, "%v", err)}
	case v.String(URI) == "":
		return keydef.ErrorOnEach("A REST catalog needs "+URI, URI)
	}
	return nil
}

// Lacks returns an error if a configuration needs the jar, beyond the checks of the validators.
func Lacks(config map[string]string) error {
	if strings.TrimSpace(config[catalogType]+config[CatalogPrefix+"catalog-impl"]) == "" && config[URI] != "" {
		return keydef.NeedsJar(catalogType, "%s: Troupe supports rest, but not the default, hive", catalogType)
	}
	for _, rule := range [][]string{ // a setting and its supported values
		{writePrefix + "write.format.default", "parquet"},
		{createPrefix + "write.format.default", "parquet"},
		{createPrefix + "format-version", "2", "3"},
		{CatalogPrefix + "s3.remote-signing-enabled", "false"},
		{CatalogPrefix + "client.factory", "org.apache.iceberg.aws.AssumeRoleAwsClientFactory"},
		{CatalogPrefix + "client.credentials-provider",
			"software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider"},
		{"iceberg.hadoop-conf-dir"},
	} {
		if err := only(rule[1:]...).Validate(rule[0], strings.TrimSpace(config[rule[0]])); err != nil {
			return err
		}
	}
	const warehouse = CatalogPrefix + "warehouse"
	scheme, _, _ := strings.Cut(strings.TrimSpace(config[warehouse]), "://")
	if slices.Contains([]string{"gs", "abfs", "abfss", "wasb", "wasbs", "hdfs", "file"}, scheme) {
		return keydef.Unsupported(warehouse, "storage at "+scheme+"://")
	}
	return nil
}
