package cdc

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/listing"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// waits passes the waits of a task to the worker, which keeps only one. It is safe for concurrent use.
type waits struct {
	mu      sync.Mutex
	step    wait // an outage, or a step of the connection
	noMatch wait // shown while there is no other wait
}

type wait struct {
	reason string // "": none
	advice advice.Advice
}

// setWait replaces one of the task's waits.
func (t *task) setWait(which *wait, w wait) {
	t.waits.mu.Lock()
	defer t.waits.mu.Unlock()
	*which = w
	if w = t.waits.step; w.reason == "" {
		w = t.waits.noMatch
	}
	advice.Waiting(t.context, w.reason, w.advice)
}

// SetNoMatch shows the task as waiting because no change can come, although it continues to read the log. A nil
// finding ends that wait.
func (r *Run) SetNoMatch(f *connectors.Finding) {
	var w wait
	if f != nil {
		w = wait{f.Message, advice.Advice{Cause: advice.NoMatch, Cures: []advice.Cure{f.Cure}}}
	}
	r.task.setWait(&r.task.waits.noMatch, w)
}

// dataTables returns the captured tables other than the signal table.
func (s *Settings) dataTables(all []TableID) []TableID {
	return slices.DeleteFunc(slices.Clone(all), func(id TableID) bool { return !s.Captures(id) || s.IsSignalTable(id) })
}

// NoMatch returns the risk that the filters select none of the database's tables, or nil if they select one.
func (s *Settings) NoMatch(all []TableID) *connectors.Finding {
	if len(s.dataTables(all)) > 0 {
		return nil
	}
	all = slices.DeleteFunc(slices.Clone(all), func(id TableID) bool {
		return s.isBuiltIn(id.Schema) || s.IsSignalTable(id)
	})
	var names, meant []string
	for _, id := range all {
		names = append(names, id.String())
		if s.CapturesSchema(id.Schema) && s.tables.include.Match(id.Name) && !s.tables.include.Match(id.String()) {
			meant = append(meant, literalPattern(id.Schema)+"."+literalPattern(id.Name))
		}
	}
	unit, includeSetting := s.Dialect.terms().unit, s.Dialect.includeSetting()
	found := "the user sees no " + unit
	if len(names) > 0 {
		found = "the database has " + listing.Names(names)
	}
	f := &connectors.Finding{Code: finding.NoTableMatches, Subject: includeSetting,
		Message: "No " + unit + " matches " + includeSetting + " and the other filters; " + found + ".",
		Cure: advice.Edit("Create the "+unit+", or correct "+includeSetting+" and take a snapshot of the existing "+
			"rows. Each pattern must match a whole name, including the schema or database.", includeSetting)}
	// With more tables than patterns, a name occurs in several schemas and the user must choose.
	if len(meant) > 0 && len(meant) <= len(s.tables.include) {
		list := strings.Join(meant, ",")
		f.Cure = advice.Set(fmt.Sprintf("Set %s=%s, because each pattern must match a whole name. Then take a "+
			"snapshot of the existing rows.", includeSetting, list), includeSetting, list)
	}
	return f
}

// UnusedPatterns returns the risk that some patterns of table.include.list match no captured table, if there is one.
func (s *Settings) UnusedPatterns(all []TableID) []connectors.Finding {
	var captured []string
	for _, id := range all {
		if s.Captures(id) {
			captured = append(captured, id.String())
		}
	}
	terms, includeSetting := s.Dialect.terms(), s.Dialect.includeSetting()
	unused := listing.Names(s.Patterns(includeSetting).Unused(captured))
	if unused == "" {
		return nil
	}
	return []connectors.Finding{{Code: finding.NoTableMatches, Subject: unused,
		Message: "No captured " + terms.unit + " matches " + unused + " in " + includeSetting + ".",
		Cure: advice.Edit("Check the spelling in "+includeSetting+", the other filters, the privileges of "+
			terms.login+", and whether the "+terms.unit+" was renamed. Views are not captured.", includeSetting)}}
}

// literalPattern returns the element of a list of patterns that matches only name.
func literalPattern(name string) string { return strings.ReplaceAll(regexp.QuoteMeta(name), ",", `\,`) }
