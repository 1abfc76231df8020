package sink

import (
	"context"
	"maps"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
)

// idsPerCheck keeps the query of [dottedPaths.misread] far below the size limit of a command.
const idsPerCheck = 500

// dottedPaths has the patched paths with a dot, by the BSON of {_id: …}. An updateDescription has the same path for
// the field "a.b" as for b within a, and a patch always changes the second. Only the stored document reveals the error.
type dottedPaths map[string][]string

func (p *dottedPaths) note(w *write) {
	for _, fields := range w.body.All() {
		for path := range fields.Doc().All() {
			if !strings.Contains(path, ".") {
				continue
			}
			if *p == nil {
				*p = dottedPaths{}
			}
			id := string(byID(w.filter.Get("_id")))
			(*p)[id] = append((*p)[id], path)
		}
	}
}

// misread returns the number of stored documents in which a patched path leads through a name with a dot.
func (p dottedPaths) misread(ctx context.Context, in *mongo.Collection) (n int64, _ error) {
	for chunk := range slices.Chunk(slices.Collect(maps.Keys(p)), idsPerCheck) {
		var filters []document.Doc
		for _, id := range chunk {
			filters = append(filters, document.Doc(id))
		}
		cursor, err := in.Find(ctx, bson.Raw(document.Of("$or", document.ArrayOf(filters...))))
		if err != nil {
			return 0, err
		}
		for cursor.Next(ctx) {
			d := document.Doc(cursor.Current)
			if slices.ContainsFunc(p[string(byID(d.Get("_id")))], func(path string) bool { return isDotted(d, path) }) {
				n++
			}
		}
		if server.Release(cursor.Close); cursor.Err() != nil {
			return 0, cursor.Err()
		}
	}
	return n, nil
}

// isDotted reports whether a path can lead through a field of d whose name has a dot.
func isDotted(d document.Doc, path string) bool {
	for name, v := range d.All() {
		switch rest, ok := strings.CutPrefix(path, name); {
		case !ok || rest != "" && rest[0] != '.':
		case strings.Contains(name, "."), rest != "" && isDotted(v.Children(), rest[1:]):
			return true
		}
	}
	return false
}
