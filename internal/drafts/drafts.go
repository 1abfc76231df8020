// Package drafts lets converters exchange records without registering schemas. Converters that are bound to one
// context from [With] keep their new schemas in memory. The package exists so that codec/registry exports nothing for
// this purpose.
package drafts

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
)

// Schemas holds unregistered schemas. It is safe for concurrent use.
type Schemas struct {
	count atomic.Int32
	byID  sync.Map
}

type key struct{}

// With returns a context that has an empty [Schemas].
func With(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, new(Schemas)) }

// Of returns the schemas of a context, or nil.
func Of(ctx context.Context) *Schemas {
	s, _ := ctx.Value(key{}).(*Schemas)
	return s
}

// Add returns a new id for a schema. Registries count ids upwards, so these count down from the highest.
func (s *Schemas) Add(schema any) int {
	id := int(math.MaxInt32 - s.count.Add(1))
	s.byID.Store(id, schema)
	return id
}

// Get returns the schema with an id, or nil. s may be nil.
func (s *Schemas) Get(id int) any {
	if s == nil {
		return nil
	}
	schema, _ := s.byID.Load(id)
	return schema
}
