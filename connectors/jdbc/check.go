package jdbc

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/database"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/finding"
)

// sourceProblems checks the source's settings against each other.
func (v vendor) sourceProblems(s *configdef.Values) []*configdef.Error {
	var out []*configdef.Error
	add := func(key, format string, args ...any) { out = append(out, configdef.ErrorOn(key, format, args...)) }
	lists := len(s.List(whitelistKey)) > 0 || len(s.List(blacklistKey)) > 0
	if len(s.List(whitelistKey)) > 0 && len(s.List(blacklistKey)) > 0 {
		add(whitelistKey, "table.whitelist and table.blacklist are exclusive.")
	}
	if v.hasQuery(s) && lists {
		add(queryKey, "query may not be combined with whole-table copying settings.")
	}
	mode := s.String(modeKey)
	ids := mode == incrementing || mode == timestampIncrementing
	if v == aiven {
		if !s.Bool(qualifyKey) && ids && s.String(incrementingKey) == "" {
			add(incrementingKey, "When using unqualified table names and either incrementing or timestamp+incrementing mode, "+
				"an incrementing column name must be explicitly provided via the 'incrementing.column.name' property.")
		}
		return out
	}
	include, exclude := len(s.List(includeKey)) > 0, len(s.List(excludeKey)) > 0
	if s.String(urlKey) == "" {
		add(urlKey, "%s has to be given", urlKey)
	}
	if mode == "" {
		add(modeKey, "Query mode must be specified")
	}
	if s.String(queryKey) != "" && s.Password(maskedQueryKey).Reveal() != "" {
		add(maskedQueryKey, "%s and %s exclude each other", queryKey, maskedQueryKey)
	}
	if exclude && !include {
		add(excludeKey, "%s needs %s", excludeKey, includeKey)
	}
	if include && lists {
		add(includeKey, "%s can't be combined with %s and %s", includeKey, whitelistKey, blacklistKey)
	}
	if include && v.hasQuery(s) {
		add(queryKey, "query may not be combined with whole-table copying settings.")
	}
	for _, key := range []string{timestampMapKey, incrementingMapKey} {
		if len(s.List(key)) > 0 && !include {
			add(key, "%s needs %s", key, includeKey)
		}
	}
	if len(s.List(timestampMapKey)) > 0 && len(s.List(timestampKey)) > 0 {
		add(timestampMapKey, "%s and %s exclude each other", timestampMapKey, timestampKey)
	}
	if len(s.List(incrementingMapKey)) > 0 && s.String(incrementingKey) != "" {
		add(incrementingMapKey, "%s and %s exclude each other", incrementingMapKey, incrementingKey)
	}
	return out
}

// hints names the table types that find nothing.
func hints(s *configdef.Values, server *database.Server) []string {
	var out []string
	has := server.Kind.TableTypes()
	for _, t := range s.List(typesKey) {
		if !slices.Contains(has, strings.ToUpper(t)) {
			out = append(out, fmt.Sprintf("%s: the database has no tables of the type %s, but %s", typesKey, t, strings.Join(has, ", ")))
		}
	}
	return out
}

// lateRows returns the risk that the mode misses rows whose transaction commits late.
func (v vendor) lateRows(s *configdef.Values, server *database.Server) []connectors.Finding {
	mode := s.String(modeKey)
	// The tasks wait for the open transactions of a PostgreSQL table, and report a risk if they can't see them.
	held := server.Kind == database.PostgreSQL && !v.hasQuery(s)
	f := connectors.Finding{Code: finding.RowsAtRisk, Subject: delayKey,
		Cure: advice.Edit("Set "+delayKey+" to more than the longest transaction takes.", delayKey)}
	switch undelayed := (mode == timestamp || mode == timestampIncrementing) && s.Long(delayKey) <= 0; {
	case mode == incrementing && !held && server.Kind != database.SQLite: // SQLite has one writer at a time
		f.Subject = modeKey
		f.Message = "mode=incrementing misses a row whose transaction commits after a higher id was read."
		f.Cure = advice.Edit("Use mode=timestamp+incrementing with a "+delayKey+" above the longest transaction.",
			modeKey, timestampKey, delayKey)
	case undelayed && held:
		f.Message = delayKey + " is 0, so a row can be missed if its timestamp is taken more than a second before " +
			"its transaction first writes to the table."
	case undelayed:
		f.Message = delayKey + " is 0, so a row is missed if its transaction commits after a later timestamp was read."
	default:
		return nil
	}
	return []connectors.Finding{f}
}

// severalTasks reports whether the settings let a source spread tables over several tasks.
func (v vendor) severalTasks(s *configdef.Values) bool {
	tasks := commonconfig.Parse(s.Originals()).TasksMax
	return tasks > 1 && !v.hasQuery(s) && len(s.List(whitelistKey)) != 1
}

// fixedTopics reports whether all transforms are known to leave a record's topic unchanged and to keep the record.
func fixedTopics(config map[string]string) bool {
	for _, alias := range commonconfig.Parse(config).Transforms {
		class, kafka := strings.CutPrefix(config["transforms."+alias+".type"], "org.apache.kafka.connect.transforms.")
		if !kafka || strings.Contains(class, "Router") || strings.Contains(class, "Filter") {
			return false
		}
	}
	return true
}
