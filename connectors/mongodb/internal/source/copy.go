package source

import (
	"context"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/changes"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
)

// copier reads the existing documents as insert events.
type copier struct {
	reader    *changes.Reader
	values    *configdef.Values
	remaining []changes.Collection
	scan      *changes.Scan // of the first remaining collection, or nil
}

func newCopier(r *changes.Reader, v *configdef.Values, all []changes.Collection, from *changes.Progress) copier {
	pattern := javaregex.MustCompile(v.String(copySetting(v, "namespace.regex"))) // its validator has accepted it
	return copier{reader: r, values: v,
		remaining: from.Remaining(all, func(n server.Namespace) bool { return pattern.Find(n.String()) })}
}

// fetch returns no events at the end of the copy.
func (c *copier) fetch(ctx context.Context, at changes.Position) (events []changes.Event, err error) {
	for ; len(c.remaining) > 0; c.remaining = c.remaining[1:] {
		if c.scan == nil {
			if c.scan, err = c.reader.Scan(ctx, at, c.remaining[0], c.query(c.remaining[0].Namespace)); err != nil {
				return nil, err
			}
		}
		if events, err = c.scan.Fetch(ctx); len(events) > 0 || err != nil {
			return events, err
		}
		c.close()
	}
	return nil, nil
}

func (c *copier) close() {
	c.scan.Close()
	c.scan = nil
}

func (c *copier) query(n server.Namespace) changes.Query {
	own, _ := document.ParseList(c.values.String(copySetting(c.values, "pipeline")))
	event := document.Of("_id", document.Of("_id", "$_id", "copyingData", true), "operationType", "insert",
		"documentKey", document.Of("_id", "$_id"), "fullDocument", "$$ROOT",
		"ns", document.Of("db", n.Database, "coll", n.Collection))
	q := changes.Query{NoDisk: !c.values.Bool(copySetting(c.values, "allow.disk.use")), Stages: slices.DeleteFunc(
		slices.Concat(own, []document.Doc{document.Of("$replaceWith", event)}, c.reader.Pipeline),
		changes.IsSplitStage)}
	if !slices.ContainsFunc(own, mayChangeIDs) {
		q.IDPath = "_id._id"
	}
	return q
}

// mayChangeIDs reports whether a stage may change the ids of documents, or their order.
func mayChangeIDs(stage document.Doc) bool {
	switch name, v := stage.First(); name {
	case "$match":
		return strings.Contains(document.Strict.Text(stage), `"$text"`) // it must be the first stage
	case "$project", "$addFields", "$set", "$unset":
		return strings.Contains(string(document.Strict.Append(nil, v)), `"_id`)
	}
	return true
}
