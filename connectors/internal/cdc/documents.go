package cdc

import (
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// relationalPrefixes start the shared settings that a database of documents lacks.
var relationalPrefixes = []string{"database.", "table.", "column.", "datatype.", "message.", "binary.", "decimal.",
	"time.", "include.", "unavailable.", "skip.", "event.converting.", "memory.", "heartbeat.action.", "snapshot.lock.",
	"snapshot.select.", "snapshot.tables.", "snapshot.query.", "field.name.", "read.only", optionalSetting,
	ExactSetting, NewTablesSetting, tablecopy.SourceSetting}

// DefineDocuments is [Define] for a dialect with Documents.
func DefineDocuments(d *Dialect, own ...configdef.Key) *configdef.Def {
	def := configdef.New(own...).SetClasses(keydef.AnyClass{}).TakePrefix("internal.")
	terms := strings.NewReplacer("tables", "collections", "rows", "documents")
	for _, k := range append(sharedKeys(d), troupeKeys()...) {
		starts := func(prefix string) bool { return strings.HasPrefix(k.Name, prefix) }
		if def.Key(k.Name) == nil && !slices.ContainsFunc(relationalPrefixes, starts) {
			k.Doc = terms.Replace(k.Doc)
			def.Define(k)
		}
	}
	return def.AddRule(requiredRule("topic.prefix")).AddRule(dependentRule).
		AddRule(Exclusive("collection.include.list", "collection.exclude.list")).
		AddRule(Exclusive("database.include.list", "database.exclude.list"))
}

// LiteralFilters reports whether the include and exclude lists have exact names instead of patterns.
func (s *Settings) LiteralFilters() bool {
	return s.Dialect.Documents && s.Mode("filters.match.mode") == "literal"
}

func (s *Settings) literals(setting string) Patterns {
	names := configdef.SplitList(s.Raw[setting])
	for i, name := range names {
		names[i] = "(?-i)" + literalPattern(name)
	}
	p, _ := CompilePatterns(names...)
	return p
}

// Collection returns a table without columns, for [Emitter.EmitDocument].
func (r *Run) Collection(id TableID) *Table {
	s := r.Settings
	t := &Table{Definition: Definition{ID: id}, Topic: s.Topic(id), settings: s, log: r.Log, name: id.String(),
		counts: s.metrics.table(id)}
	t.KeySchema = data.NewStructSchema().Name(t.recordName("key", "Key")).Field("id", data.StringSchema).MustBuild()
	return t
}

// EmitDocument is [Emitter.Emit] for a change that has an id and a finished envelope instead of rows.
func (e *Emitter) EmitDocument(c *Change, id, envelope data.Value) error {
	if e.batch.micros == 0 && c.Op != Read {
		e.batch.micros = c.Micros
	}
	e.noteChange(c)
	c.Table.counts.events[c.Op.index()].Add(1)
	key, slots := e.arena.Struct(c.Table.KeySchema)
	slots[0] = id
	s := series{change: c, count: 1}
	if c.Op == Delete && e.settings.tombstones {
		c.Before = slots
		e.beginSeries(&s, parts{removal: true, tombstone: true})
		e.addPart(&s, data.OfStruct(key), envelope, e.headers)
		envelope = data.Null
	}
	e.addPart(&s, data.OfStruct(key), envelope, e.headers)
	e.arena.Next(c.Size)
	return e.flushIfFull()
}
