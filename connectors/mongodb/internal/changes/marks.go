package changes

import (
	"bytes"
	"context"

	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
)

// A new replica set accepts a position from before its creation, so a server that was rebuilt from a dump would
// continue without an error. Its collections have new UUIDs, which a position's marks reveal.

const maxMarks = 3

// mark returns the cluster time and the UUIDs of a few captured collections, or nil if there is none.
func (r *Reader) mark(ctx context.Context) (document.Doc, error) {
	now, _, err := r.hello(ctx)
	if err != nil {
		return nil, err
	}
	names, err := r.markable(ctx)
	if len(names) == 0 {
		return nil, ignoreUnauthorized(err)
	}
	var uuids document.Builder
	for _, n := range names {
		id, err := r.uuid(ctx, n)
		if ignoreUnauthorized(err) != nil {
			return nil, err
		}
		uuids.Add(n.String(), id)
	}
	return document.Of("at", document.Long(document.Timestamp, now), "uuids", uuids.Doc()), nil
}

func ignoreUnauthorized(err error) error {
	if server.Code(err) == server.Unauthorized {
		return nil
	}
	return err
}

// markable returns captured collections of the first database that has any.
func (r *Reader) markable(ctx context.Context) (names []server.Namespace, err error) {
	databases, err := r.databases(ctx)
	for i := 0; i < len(databases) && names == nil && err == nil; i++ {
		var all []Collection
		all, err = r.collectionsOf(ctx, databases[i])
		for _, c := range all {
			if c.plain && len(names) < maxMarks && r.Selects(c.Namespace) {
				names = append(names, c.Namespace)
			}
		}
	}
	return names, err
}

func (r *Reader) uuid(ctx context.Context, n server.Namespace) (document.Value, error) {
	list, err := r.List(ctx, n.Database, document.Of("listCollections", 1, "filter", document.Of("name", n.Collection)))
	if len(list) == 0 {
		return document.Value{}, err
	}
	return list[0].Lookup("info.uuid"), err
}

// checkMarks fails if all marked collections are gone or new, and no event explains that.
func (r *Reader) checkMarks(ctx context.Context, marks document.Doc) error {
	var changed []document.Doc
	for name, want := range marks.Get("uuids").Doc().All() {
		n := server.ParseNamespace(name)
		if got, err := r.uuid(ctx, n); err != nil || bytes.Equal(got.Data, want.Data) {
			return ignoreUnauthorized(err)
		}
		if r.Selects(n) {
			changed = append(changed, document.Of("db", n.Database, "coll", n.Collection))
		}
	}
	if changed == nil {
		return nil
	}
	explained, err := r.replacedSince(ctx, marks.Get("at").Int(), changed)
	switch {
	case explained, server.Code(err) == server.HistoryLost: // the stream itself detects a gap
		return nil
	case err != nil:
		return err
	}
	return lost("the server has other collections than before, as after a restore from a dump")
}

// replacedSince reports whether one of the collections was dropped, renamed or resharded since a cluster time.
func (r *Reader) replacedSince(ctx context.Context, since int64, collections []document.Doc) (bool, error) {
	now, wire, err := r.hello(ctx)
	if err != nil {
		return false, err
	}
	o := options.ChangeStream().SetStartAtOperationTime(timestamp(since)).SetMaxAwaitTime(MaxAwait)
	if wire >= wire60 {
		o.SetShowExpandedEvents(true)
	}
	among := document.Of("$in", document.ArrayOf(collections...))
	cursor, err := r.watch(ctx, []document.Doc{document.Of("$match", document.Of(
		"operationType", document.Of("$in", document.ArrayOf("drop", "rename", "reshardCollection")),
		"$or", document.ArrayOf(document.Of("ns", among), document.Of("to", among))))}, o)
	if err != nil {
		return false, r.Explain(err)
	}
	defer server.Release(cursor.Close)
	for !cursor.TryNext(ctx) {
		if cursor.Err() != nil || cursor.ID() == 0 || Token(cursor.ResumeToken()).time() >= now {
			return false, r.Explain(cursor.Err())
		}
	}
	return true, nil
}
