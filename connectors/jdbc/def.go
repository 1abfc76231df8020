package jdbc

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
)

// setting is one row of a connector's settings.
type setting struct {
	configdef.Key
	of vendor // who has it
	// confluent changes what is otherwise in Confluent's connector.
	confluent func(*configdef.Key)
}

// define makes the ConfigDef of one vendor's connector. The place of a setting in its
// group is that in the table.
func (v vendor) define(groups ...[]setting) *configdef.Def {
	d := configdef.New()
	for _, settings := range groups {
		order := 0
		for _, s := range settings {
			if s.of != both && s.of != v {
				continue
			}
			order++
			k := s.Key
			k.Order = order
			if v == confluent && s.confluent != nil {
				s.confluent(&k)
			}
			d.Define(k)
		}
	}
	if v == confluent {
		d.TakePrefix(connectionPrefix)
	}
	for _, k := range d.Keys() {
		k.Dependents = slices.DeleteFunc(slices.Clone(k.Dependents), func(name string) bool { return d.Key(name) == nil })
	}
	return d
}

// in puts settings into a group.
func in(group string, settings ...setting) []setting {
	for i := range settings {
		settings[i].Group = group
	}
	return settings
}

// standard returns a change of the default for Confluent's connector.
func standard(value any) func(*configdef.Key) {
	return func(k *configdef.Key) { k.Default = value }
}

// enum accepts the values in lower case or in upper case, as Java's enumerators are
// written, and proposes them.
type enum []string

func (e enum) String() string { return "[" + strings.Join(e, ", ") + "]" }

func (e enum) Validate(name string, value any) error {
	text, ok := value.(string)
	if value == nil || ok && (slices.Contains(e, text) || text == strings.ToUpper(text) && slices.Contains(e, strings.ToLower(text))) {
		return nil
	}
	return configdef.InvalidValue(name, value, "Invalid enumerator")
}

// proposal is a recommender of fixed values.
type proposal []string

func (p proposal) ValidValues(string, map[string]any) ([]any, error) {
	out := make([]any, len(p))
	for i, v := range p {
		out[i] = v
	}
	return out, nil
}

func (proposal) Visible(string, map[string]any) bool { return true }

// dialects are the names that dialect.name can have, in the recorded order.
var dialects = proposal{"", "Db2DatabaseDialect", "MySqlDatabaseDialect", "SybaseDatabaseDialect", "GenericDatabaseDialect",
	"OracleDatabaseDialect", "SqlServerDatabaseDialect", "PostgreSqlDatabaseDialect", "SqliteDatabaseDialect",
	"DerbyDatabaseDialect", "SapHanaDatabaseDialect", "VerticaDatabaseDialect"}

// exactly accepts the given texts as they stand; the message is that of an enumerator.
func exactly(values []string) configdef.Validator {
	return configdef.Lambda(func(name string, value any) error {
		if text, ok := value.(string); value == nil || ok && slices.Contains(values, text) {
			return nil
		}
		return configdef.InvalidValue(name, value, "Invalid enumerator")
	}, "["+strings.Join(values, ", ")+"]")
}

// zoneSetting is of both; Confluent's takes more names.
func zoneSetting() setting {
	return setting{Key: configdef.Key{Name: zoneKey, Type: configdef.String, Default: "UTC", Importance: configdef.Medium, Width: configdef.WidthMedium,
		DisplayName: "DB time zone", Validator: aiven.zones(),
		Doc: "The time zone of dates and times that the database stores without a zone."},
		confluent: func(k *configdef.Key) { k.Validator = confluent.zones() }}
}

// zones accepts the time zones that a vendor's connector knows.
func (v vendor) zones() configdef.Validator {
	return configdef.Lambda(func(name string, value any) error {
		if text, ok := value.(string); ok {
			if _, err := v.zone(text); err != nil {
				return configdef.InvalidValue(name, value, "Invalid time zone identifier")
			}
		}
		return nil
	}, "valid time zone identifier (e.g., 'Europe/Helsinki', 'UTC+2', 'Z', 'CET')")
}

func dialectSetting() configdef.Key {
	return configdef.Key{Name: dialectKey, Type: configdef.String, Default: "", Importance: configdef.Low, Width: configdef.WidthMedium,
		DisplayName: "Database Dialect", Validator: exactly(dialects), Recommender: dialects,
		Doc: "The SQL dialect. Empty: determined from the URL."}
}

func quoteSetting() setting {
	return setting{Key: configdef.Key{Name: aivenQuoteKey, Type: configdef.Boolean, Default: true, Importance: configdef.Low, Width: configdef.WidthShort,
		DisplayName: "Quote SQL Identifiers", Doc: "Whether table and column names are quoted in statements."}, of: aiven}
}

func confluentQuoteSetting() setting {
	return setting{Key: configdef.Key{Name: confluentQuoteKey, Type: configdef.String, Default: "always", Importance: configdef.Medium, Width: configdef.WidthMedium,
		DisplayName: "Quote Identifiers", Validator: enum{"always", "never"}, Recommender: proposal{"always", "never"},
		Doc: "Whether table and column names are quoted in statements: always or never."}, of: confluent}
}

func calendarSetting() setting {
	return setting{Key: configdef.Key{Name: calendarKey, Type: configdef.String, Default: "LEGACY", Importance: configdef.Low, Width: configdef.WidthMedium,
		DisplayName: "Date Calendar System", Validator: exactly([]string{"LEGACY", "PROLEPTIC_GREGORIAN"}), Recommender: proposal{"LEGACY", "PROLEPTIC_GREGORIAN"},
		Doc: "The calendar for dates before 15 October 1582: LEGACY (Julian, as in Java's older classes) or " +
			"PROLEPTIC_GREGORIAN."}, of: confluent}
}

func providerSetting() setting {
	return setting{Key: configdef.Key{Name: providerKey, Type: configdef.String, Importance: configdef.Low, Width: configdef.WidthLong,
		DisplayName: "JDBC Credentials Provider Class",
		Doc: "A Java class that supplies user and password. Troupe supports only the built-in one, " +
			"which uses connection.user and connection.password."}, of: confluent}
}
