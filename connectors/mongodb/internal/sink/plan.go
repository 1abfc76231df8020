package sink

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// The sides of a record.
const (
	keySide = iota
	valueSide
)

var (
	sideNames      = [2]string{"key", "value"}
	namespaceParts = [2]string{"database", "collection"}
)

const fieldMapper = "FieldPathNamespaceMapper"

// plan turns the records of one topic into writes.
type plan struct {
	*configdef.Values
	namespace  [2]string // by namespaceParts
	nameFields []nameField
	handler    func(*item) // nil for none
	id         idStrategy
	partialID  func(document.Doc) document.Doc // nil unless the id is a projection
	processors []func(*item)
	model      func(*item)
	deletion   func(*item) // nil if a tombstone is an error
	encoder    document.Encoder
	requests   int // counted for rate.limiting.every.n

	// A bad record goes to the worker's reporter, unless the task itself skips it or is strict.
	skips, strict, logs bool
}

// nameField is a field that supplies a part of the namespace.
type nameField struct {
	side, part int
	path       string
}

// newPlan returns errors of the type [configdef.Error].
func newPlan(config map[string]string, topic string) (*plan, error) {
	v, err := topicDef().Parse(topicConfig(config, topic))
	if err != nil {
		return nil, err
	}
	p := &plan{Values: v, namespace: [2]string{v.String("database"), cmp.Or(v.String("collection"), topic)},
		encoder: document.Encoder{KeepNulls: keydef.KeepsNulls(v, "value.converter")}}
	p.planErrors(config)
	p.handler = handlers[p.class(handlerSetting, handlerPackage)]
	p.id = idStrategies[p.class(idSetting, idPackage)]
	p.model = models[p.class("writemodel.strategy", modelPackage)]
	chain := v.List("post.processor.chain")
	if !slices.Contains(chain, processorPackage+idAdder) {
		chain = slices.Insert(chain, 0, idAdder)
	}
	for _, class := range chain {
		p.processors = append(p.processors, p.processor(strings.TrimPrefix(class, processorPackage)))
	}
	if p.id.generate == nil || p.model == nil {
		return nil, configdef.ErrorOn(idSetting, "%s and writemodel.strategy must each name one class", idSetting)
	}
	return p, errors.Join(p.planNamespace(), p.planPartialID(), p.planDeletion())
}

func (p *plan) class(setting, prefix string) string {
	return strings.TrimPrefix(p.String(setting), prefix)
}

// planErrors applies the settings that override the worker's handling of bad records.
func (p *plan) planErrors(config map[string]string) {
	worker := commonconfig.Parse(config)
	mode := strings.ToLower(server.ErrorSetting(p.Values, "tolerance"))
	p.strict = mode == "none"
	p.skips = (mode == "all" || mode == "data") && worker.DeadLetters.Topic == ""
	p.logs = p.Bool("mongo.errors.log.enable") || p.skips && worker.Errors.Log
}

func (p *plan) planNamespace() error {
	const setting = "namespace.mapper"
	if !validNamespace(p.namespace[0], cmp.Or(p.namespace[1], "topic")) {
		return configdef.ErrorOn("database", "The value of database or collection is not a name that MongoDB allows")
	}
	if p.class(setting, mapperPackage) != fieldMapper {
		return nil
	}
	for part, name := range namespaceParts {
		key, value := p.String(setting+".key."+name+".field"), p.String(setting+".value."+name+".field")
		switch {
		case key != "" && value != "":
			return configdef.ErrorOn(setting, "%s can take the %s from the key or the value, not both", setting, name)
		case key != "":
			p.nameFields = append(p.nameFields, nameField{keySide, part, key})
		case value != "":
			p.nameFields = append(p.nameFields, nameField{valueSide, part, value})
		}
	}
	if p.nameFields == nil {
		return configdef.ErrorOn(setting, "%s needs a setting such as %s.value.collection.field", fieldMapper, setting)
	}
	return nil
}

func validNamespace(database, collection string) bool {
	return database != "" && len(database) < 64 && !strings.ContainsAny(database, "/\\. \"$\x00") &&
		collection != "" && len(database)+len(collection) < 255 && !strings.ContainsAny(collection, "$\x00")
}

func (p *plan) planPartialID() error {
	if !p.id.partial {
		return nil
	}
	name := sideNames[p.id.side] + ".projection."
	own := idSetting + ".partial." + name
	p.partialID = projector(cmp.Or(p.String(own+"type"), p.String(name+"type")),
		cmp.Or(p.String(own+"list"), p.String(name+"list")))
	if p.partialID == nil {
		return configdef.ErrorOn(own+"type", "A partial id needs %stype=AllowList or BlockList", own)
	}
	return nil
}

func (p *plan) planDeletion() error {
	const setting = "delete.on.null.values"
	switch class := p.class("delete.writemodel.strategy", modelPackage); {
	case !p.Bool(setting):
	case class != defaultDelete:
		p.deletion = models[class]
	case p.id.side == keySide && p.class(idSetting, idPackage) != "UuidProvidedInKeyStrategy": // as in the jar
		p.deletion = func(it *item) { it.add(remove, document.Of("_id", p.id.generate(it)), nil) }
	default:
		return configdef.ErrorOn(setting, "%s needs the %s FullKeyStrategy, "+
			"PartialKeyStrategy or ProvidedInKeyStrategy", setting, idSetting)
	}
	return nil
}

// item is a record that a plan processes. After an error the steps continue, and their results are discarded.
type item struct {
	plan   *plan
	record *data.Record
	origin uint64 // identifies the connector and the record's partition

	docs       [2]document.Doc
	converted  [2]bool
	derived    bool // the value's _id identifies the record
	writes     []write
	dropped    string // the kind of a change event that no write expresses
	incomplete bool   // the document lacks a column that the source omitted
	err        error
}

func (it *item) fail(format string, args ...any) {
	if it.err == nil {
		it.err = fmt.Errorf(format, args...)
	}
}

// doc converts a side at its first use. It returns nil for null.
func (it *item) doc(side int) document.Doc {
	if !it.converted[side] {
		d, err := it.plan.encoder.Encode([2]data.Value{it.record.Key, it.record.Value}[side])
		if it.converted[side] = true; err != nil {
			it.fail("converting the %s to a document: %w", sideNames[side], err)
			return nil
		}
		it.docs[side] = d
	}
	return it.docs[side]
}

// change replaces a side that is not null.
func (it *item) change(side int, f func(document.Doc) document.Doc) {
	if d := it.doc(side); d != nil {
		it.docs[side] = f(d)
	}
}

// apply fills the item's writes, and returns their collection.
func (p *plan) apply(it *item) server.Namespace {
	target := p.target(it)
	if p.handler != nil {
		p.handler(it)
		return target
	}
	for _, process := range p.processors {
		process(it)
	}
	switch {
	case !it.record.Value.IsNull():
		p.model(it)
	case p.deletion == nil:
		it.fail("the record is a tombstone, and delete.on.null.values is false")
	default:
		p.deletion(it)
	}
	return target
}

func (p *plan) target(it *item) server.Namespace {
	names := p.namespace
	for _, f := range p.nameFields {
		if v := it.doc(f.side).Lookup(f.path); v.Type == document.String {
			names[f.part] = v.Str()
		} else if p.Bool("namespace.mapper.error.if.invalid") {
			it.fail("the %s has no string %s for namespace.mapper", sideNames[f.side], f.path)
		}
	}
	if p.nameFields != nil && !validNamespace(names[0], names[1]) {
		it.fail("the field of namespace.mapper is not a name that MongoDB allows")
	}
	return server.Namespace{Database: names[0], Collection: names[1]}
}
