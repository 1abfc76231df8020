package debezium

import (
	"context"
	"maps"
	"regexp"
	"strings"

	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/changes"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/advice"
)

// namespaceStages returns a $match for each include list that has only plain names, which the server can apply to the
// oplog. The task applies all filters itself in any case.
func namespaceStages(s *cdc.Settings) (stages []document.Doc) {
	for _, level := range []string{"database", "collection"} {
		patterns := s.Values.List(level + ".include.list")
		var conditions []document.Doc
		for _, pattern := range patterns {
			if c := namespaceCondition(pattern, level == "collection", s.LiteralFilters()); c != nil {
				conditions = append(conditions, c)
			}
		}
		if len(patterns) > 0 && len(conditions) == len(patterns) {
			conditions = append(conditions,
				document.Of("operationType", document.Of("$in", document.ArrayOf("rename", "invalidate"))))
			stages = append(stages, document.Of("$match", document.Of("$or", document.ArrayOf(conditions...))))
		}
	}
	return stages
}

// namespaceCondition returns nil for a pattern that is not a plain name. The only dot of a plain collection's pattern
// must match the dot after the database.
func namespaceCondition(pattern string, isCollection, literal bool) document.Doc {
	names := []string{pattern}
	if isCollection {
		n := server.ParseNamespace(pattern)
		names = []string{strings.TrimSuffix(n.Database, `\`), n.Collection}
	}
	var b document.Builder
	for i, name := range names {
		switch field := [...]string{"ns.db", "ns.coll"}[i]; {
		case literal:
			b.Add(field, document.ValueOf(name))
		case name == "" || regexp.QuoteMeta(name) != name:
			return nil
		default:
			b.Add(field, document.Of("$regex", "^"+name+"$", "$options", "i").Value())
		}
	}
	return b.Doc()
}

// filterSettings select the captured collections. Offsets have their values, so that a task can detect a change.
var filterSettings = []string{"database.include.list", "database.exclude.list", "collection.include.list",
	"collection.exclude.list", "filters.match.mode", "capture.scope", "capture.target"}

func filtersText(s *cdc.Settings) string {
	var b document.Builder
	for _, name := range filterSettings {
		if value := s.Raw[name]; value != "" {
			b.Add(name, document.ValueOf(value))
		}
	}
	return document.Strict.Text(b.Doc())
}

// reportAdded reports the collections with documents that the filters of the stored offset did not select.
func (s *session) reportAdded(ctx context.Context, all []changes.Collection) error {
	text := changes.Member(s.run.Offset, filtersKey)
	stored, _ := document.Parse(text)
	if stored == nil || text == s.filters || !s.settings.ReadsRows() {
		return nil
	}
	config := maps.Clone(s.settings.Raw)
	for _, name := range filterSettings {
		config[name] = stored.Get(name).Str()
	}
	settings, err := cdc.Parse(s.settings.Dialect, config)
	if err != nil {
		return err
	}
	before := streamOptions(settings)
	for _, c := range all {
		if before.Selects(c.Namespace) || !s.options.Selects(c.Namespace) {
			continue
		}
		found, err := s.reader.List(ctx, c.Database, document.Of("find", c.Collection, "limit", 1))
		if err != nil {
			return err
		}
		if len(found) > 0 {
			s.needsSnapshot(c.String(), "the filters added the collection after the first snapshot had started")
		}
	}
	return nil
}

func (s *session) needsSnapshot(collection, because string) {
	s.run.NeedsSnapshot(collection, because,
		advice.Cure{Text: "Take a snapshot of the collection.", Tables: []string{collection}})
}
