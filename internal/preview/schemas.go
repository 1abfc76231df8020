package preview

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/troupeio/troupe/codec/registry"
)

const (
	// RegistryTimeout is how long one request for previews should wait for schema registries in total.
	RegistryTimeout = 2 * time.Second

	keptSchemas = 256
	schemaAge   = 5 * time.Minute  // a registry that was reset gives an id to another schema
	failureAge  = 10 * time.Second // spares a registry that is unavailable, and the user the wait
)

// Schemas caches the Avro schemas that previews need. It has its own registry clients, so a preview never delays a
// task. The zero value is ready to use, and it is safe for concurrent use.
type Schemas struct {
	mu    sync.Mutex
	known map[schemaKey]knownSchema
}

type schemaKey struct {
	settings [sha256.Size]byte // they include the credentials: a connector sees only what its own login may read
	id       int
}

type knownSchema struct {
	decoder *avroDecoder // nil: the schema is unavailable, or is not Avro
	until   time.Time
}

// Origin locates the schema of a key or value.
type Origin struct {
	Converter map[string]string // the converter's settings, resolved and without their prefix
	Subject   string            // selects the context in registries that have several
}

// Show is [Printer.Excerpt], except that it shows Avro as JSON if the converter's registry has the schema. It may
// wait for the registry until ctx ends.
func (s *Schemas) Show(ctx context.Context, p Printer, e Excerpt, from Origin) string {
	if e.body != nil && from.Converter["schema.registry.url"] != "" {
		if d := s.decoder(ctx, from, e.schemaID); d != nil {
			if text, ok := d.json(p, e.body); ok {
				return text
			}
		}
	}
	return p.Excerpt(e)
}

func (s *Schemas) decoder(ctx context.Context, from Origin, id int) *avroDecoder {
	key := schemaKey{sha256.Sum256(fmt.Appendf(nil, "%q %q", from.Converter, from.Subject)), id} // fmt sorts a map
	s.mu.Lock()
	known := s.known[key]
	s.mu.Unlock()
	if time.Now().Before(known.until) || ctx.Err() != nil {
		return known.decoder
	}
	d, err := fetch(ctx, from, id)
	if known = (knownSchema{d, time.Now().Add(schemaAge)}); err != nil {
		known = knownSchema{nil, time.Now().Add(failureAge)}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil || len(s.known) >= keptSchemas {
		s.known = make(map[schemaKey]knownSchema)
	}
	if !errors.Is(ctx.Err(), context.Canceled) {
		s.known[key] = known
	}
	return known.decoder
}

// fetch returns the decoder of a schema id, or nil if the schema is not Avro.
func fetch(ctx context.Context, from Origin, id int) (*avroDecoder, error) {
	settings, err := registry.Def().Parse(from.Converter)
	if err != nil {
		return nil, err
	}
	client, err := registry.NewClient(settings)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	s, err := client.ByID(ctx, id, from.Subject)
	if err != nil || s.Type != "" && s.Type != registry.Avro {
		return nil, err
	}
	references, err := client.Dependencies(ctx, s)
	if err != nil {
		return nil, err
	}
	return newAvroDecoder(s.Text, registry.Texts(references)...)
}
