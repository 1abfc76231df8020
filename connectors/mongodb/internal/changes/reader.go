// Package changes reads MongoDB's change streams, and copies collections, for both source connectors.
//
// A reader takes a token before it copies, and keeps that token until the copy ends. The stream then repeats the
// changes that were made during the copy, so an interrupted copy can continue at its last _id.
package changes

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/internal/listing"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// MaxAwait bounds a request that finds no event, so that a task can pause and handle signals.
const MaxAwait = 500 * time.Millisecond

// wire60 is the wire version of MongoDB 6.0.
const wire60 = 17

// Options describes a change stream.
type Options struct {
	Scope server.Namespace // empty for the whole deployment
	// Captures selects collections of the scope, and databases if Collection is empty. nil selects all.
	Captures func(server.Namespace) bool

	Pipeline []document.Doc
	// PipelineSetting names the setting with the user's stages, or is "" if there are none. They can hide drops, and a
	// lookup can change which events they select.
	PipelineSetting        string
	FullDocument, PreImage string
	Expanded               bool
	Collation              *options.Collation
	BatchSize              int
	Await                  time.Duration
}

// Reader reads one deployment. One goroutine uses it at a time.
type Reader struct {
	*server.Client
	Options
}

// Event is a change event or a copied document.
type Event struct {
	Doc document.Doc
	At  Position // does not refer to Doc, so it can be kept
}

// NamespaceOf reads an event's field ns or to.
func NamespaceOf(v document.Value) server.Namespace {
	return server.Namespace{Database: v.Doc().Get("db").Str(), Collection: v.Doc().Get("coll").Str()}
}

// Selects reports whether the options capture a collection.
func (o *Options) Selects(n server.Namespace) bool {
	return n.Database != "" && (o.Scope.Database == "" || o.Scope.Database == n.Database) &&
		(o.Scope.Collection == "" || o.Scope == n) && (o.Captures == nil || o.Captures(n))
}

// hello returns the server's cluster time and wire version.
func (r *Reader) hello(ctx context.Context) (now, wire int64, _ error) {
	reply, err := r.Run(ctx, "admin", document.Of("hello", 1))
	return reply.Lookup("$clusterTime.clusterTime").Int(), reply.Get("maxWireVersion").Int(), err
}

func (r *Reader) watch(ctx context.Context, pipeline []document.Doc,
	o *options.ChangeStreamOptionsBuilder) (*mongo.ChangeStream, error) {
	watch := r.Watch
	if r.Scope.Collection != "" {
		watch = r.Database(r.Scope.Database).Collection(r.Scope.Collection).Watch
	} else if r.Scope.Database != "" {
		watch = r.Database(r.Scope.Database).Watch
	}
	stages := bson.A{}
	for _, stage := range pipeline {
		stages = append(stages, bson.Raw(stage))
	}
	return watch(ctx, stages, o)
}

// explainStream is [server.Client.Explain] for a cursor that runs the pipeline.
func (r *Reader) explainStream(err error) error {
	code := server.Code(err)
	if err = r.Explain(err); code == 0 || r.PipelineSetting == "" || advice.Of(err).Cures != nil {
		return err
	}
	return advice.With(err, advice.Configuration, advice.Edit("Check "+r.PipelineSetting+
		": its stages must be allowed in a change stream, work on every event, and keep _id.", r.PipelineSetting))
}

func timestamp(t int64) *bson.Timestamp { return &bson.Timestamp{T: uint32(t >> 32), I: uint32(t)} }

// Now returns the position after the server's latest change.
func (r *Reader) Now(ctx context.Context) (at Position, _ error) {
	now, _, err := r.hello(ctx)
	if err != nil {
		return at, err
	}
	cursor, err := r.watch(ctx, r.Pipeline, r.streamOptions().SetBatchSize(0))
	if err != nil {
		return at, r.explainStream(err)
	}
	defer server.Release(cursor.Close)
	at.Token, at.Start = bytes.Clone(cursor.ResumeToken()), now
	at.marks, err = r.mark(ctx)
	return at, err
}

// Collection is a collection, a view or a time series.
type Collection struct {
	server.Namespace
	plain bool // it has change events and an order by _id
}

// Collections lists the scope's collections in the captured databases, sorted by name.
func (r *Reader) Collections(ctx context.Context) (all []Collection, err error) {
	databases, err := r.databases(ctx)
	for _, name := range databases {
		found, err := r.collectionsOf(ctx, name)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	slices.SortFunc(all, func(a, b Collection) int { return strings.Compare(a.String(), b.String()) })
	return all, err
}

func (r *Reader) databases(ctx context.Context) (names []string, _ error) {
	if r.Scope.Database != "" {
		return []string{r.Scope.Database}, nil
	}
	reply, err := r.Run(ctx, "admin", document.Of("listDatabases", 1, "nameOnly", true, "authorizedDatabases", true))
	for _, v := range reply.Get("databases").Elems().All() {
		name := v.Doc().Get("name").Str()
		if name != "admin" && name != "config" && name != "local" && r.Selects(server.Namespace{Database: name}) {
			names = append(names, name)
		}
	}
	return names, err
}

func (r *Reader) collectionsOf(ctx context.Context, database string) (all []Collection, _ error) {
	list, err := r.List(ctx, database,
		document.Of("listCollections", 1, "nameOnly", true, "authorizedCollections", true))
	for _, d := range list {
		n := server.Namespace{Database: database, Collection: d.Get("name").Str()}
		if !strings.HasPrefix(n.Collection, "system.") && (r.Scope.Collection == "" || r.Scope == n) {
			all = append(all, Collection{n, d.Get("type").Str() == "collection"})
		}
	}
	return all, err
}

// Unwatched returns the risk that some captured collections have no change events, if there is one.
func (o *Options) Unwatched(all []Collection) []connectors.Finding {
	var names []string
	for _, c := range all {
		if !c.plain && o.streams(c.Namespace) {
			names = append(names, c.String())
		}
	}
	if names == nil {
		return nil
	}
	subject := listing.Names(names)
	return []connectors.Finding{{Code: finding.ChangesNotCaptured, Subject: subject,
		Message: "Views and time series have no change events, so changes of " + subject + " are not captured.",
		Cure:    advice.Outside("Capture ordinary collections only.")}}
}

// TextReplaced returns the loss of a string that JSON cannot hold.
func TextReplaced(subject string) connectors.Finding {
	return connectors.Finding{Code: finding.TextReplaced, Subject: subject,
		Message: "A document of " + subject + " has a string that is not UTF-8. Its invalid bytes became U+FFFD.",
		Cure:    advice.Outside("Store such values as UTF-8 or as binary data, and dismiss this finding.")}
}
