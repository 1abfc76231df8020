package sink

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readpref"

	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/retry"
)

// group holds the unacknowledged writes of a batch to one collection, in their order.
type group struct {
	target server.Namespace
	plan   *plan  // has the settings of the requests
	topic  string // of the first record; findings name it, because target can be record data
	writes []write
	dotted dottedPaths
	singly bool // the server has rejected a request without naming the write
}

func (g *group) add(record int, writes []write) {
	for _, w := range writes {
		if w.record = record; w.action == patch {
			g.dotted.note(&w)
		}
		g.writes = append(g.writes, w)
	}
}

// sendsLike reports whether the writes of another topic can share the group's requests.
func (g *group) sendsLike(p *plan) bool {
	return !slices.ContainsFunc([]string{"max.batch.size", "bulk.write.ordered", "rate.limiting.every.n",
		"rate.limiting.timeout"}, func(name string) bool { return p.Raw(name) != g.plan.Raw(name) })
}

// documentCodes are the named errors that blame one document, such as BadValue and DocumentValidationFailure.
var documentCodes = []int{2, 9, 14, 15, 16, 22, 28, 40, 52, 53, 54, 55, 56, 57, 61, 66, 73, 121, 171, 201}

// blamesDocument also accepts the codes from 10000 on, which name single checks such as a unique or geospatial index.
func blamesDocument(code int) bool {
	return slices.Contains(documentCodes, code) || code >= 10000 && !server.IsOutageCode(code)
}

func (g *group) collection(c *server.Client) *mongo.Collection {
	return c.Database(g.target.Database).Collection(g.target.Collection,
		options.Collection().SetReadPreference(readpref.Primary()))
}

// send applies the writes. After an error, the group has those that are not known to be done.
func (g *group) send(ctx context.Context, c *server.Client, reject func(record int, cause error) error) error {
	collection := g.collection(c)
	for len(g.writes) > 0 {
		done, failures, err := g.request(ctx, collection)
		if err != nil {
			return c.Explain(err)
		}
		var again []write
		for _, f := range failures {
			w := g.writes[f.Index]
			switch repeated, err := w.isRepeat(ctx, collection, f.Code); {
			case err != nil:
				return c.Explain(err)
			case w.action == patch && f.Code == server.PathNotViable:
				again = append(again, w.byField()...)
			case !repeated:
				if err := reject(w.record, f.WriteError); err != nil {
					return err
				}
			}
		}
		g.writes = slices.Insert(g.writes[done:], 0, again...)
		g.plan.requests++
		if every := g.plan.Int("rate.limiting.every.n"); every > 0 && g.plan.requests%every == 0 {
			retry.Sleep(ctx, keydef.Millis(g.plan.Long("rate.limiting.timeout")))
		}
	}
	return nil
}

// request sends one bulk write. It returns the number of writes that the server has applied or rejected.
func (g *group) request(ctx context.Context, to *mongo.Collection) (done int, _ []mongo.BulkWriteError, _ error) {
	n := min(len(g.writes), cmp.Or(g.plan.Int("max.batch.size"), len(g.writes)))
	if g.singly {
		n = 1
	}
	models := make([]mongo.WriteModel, n)
	for i := range models {
		models[i] = g.writes[i].model()
	}
	// The driver sends the deletes of an unordered request last, which would remove a document that was inserted again.
	ordered := g.plan.Bool("bulk.write.ordered") ||
		slices.ContainsFunc(g.writes[:n], func(w write) bool { return w.action == remove || w.action == patch })
	_, err := to.BulkWrite(ctx, models, options.BulkWrite().SetOrdered(ordered))
	bulk, named := errors.AsType[mongo.BulkWriteException](err)
	switch code := server.Code(err); {
	case err == nil:
		return n, nil, nil
	case bulk.WriteConcernError != nil:
		return 0, nil, mongo.WriteException{WriteConcernError: bulk.WriteConcernError, Labels: bulk.Labels}
	case !named && slices.Contains(malformedCodes, code) && n > 1:
		g.singly = true
		return 0, nil, nil
	case !named && slices.Contains(malformedCodes, code):
		return 1, []mongo.BulkWriteError{{WriteError: mongo.WriteError{Code: code, Message: err.Error()}}}, nil
	case len(bulk.WriteErrors) == 0:
		return 0, nil, err
	case ordered:
		n = bulk.WriteErrors[0].Index + 1
	}
	for _, f := range bulk.WriteErrors {
		if !blamesDocument(f.Code) {
			return 0, nil, f.WriteError
		}
	}
	return n, bulk.WriteErrors, nil
}

// malformedCodes are the errors with which one document can fail a whole request: Overflow, InvalidBSON,
// InvalidNamespace, NonConformantBSON and BSONObjectTooLarge.
var malformedCodes = []int{15, 22, 73, 378, server.TooLarge}

// isRepeat reports whether an insert failed only because an earlier attempt has stored its document.
func (w *write) isRepeat(ctx context.Context, in *mongo.Collection, code int) (bool, error) {
	id := w.body.Get("_id")
	if w.action != insert || code != server.DuplicateKey || id.Type == document.Missing {
		return false, nil
	}
	stored, err := in.FindOne(ctx, bson.Raw(document.Of("_id", document.Of("$eq", id)))).Raw()
	if errors.Is(err, mongo.ErrNoDocuments) {
		return false, nil
	}
	var none document.Value // the server moves _id to the front
	return w.derived || bytes.Equal(document.Doc(stored).With("_id", none), w.body.With("_id", none)), err
}

// byField splits a patch whose path does not fit the document. That happens when events are repeated, and a later one
// has replaced the path's parent. That later event follows again, so a patch of a single field is done.
func (w *write) byField() (parts []write) {
	for operator, fields := range w.body.All() {
		for path, v := range fields.Doc().All() {
			part := *w
			part.body = document.Of(operator, document.Of(path, v))
			parts = append(parts, part)
		}
	}
	if len(parts) == 1 {
		return nil
	}
	return parts
}
