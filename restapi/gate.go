package restapi

import (
	"context"
	"net/http"
	"sync"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
)

// errStarting is Kafka Connect's response to a request that timed out while the worker started.
var errStarting = cluster.Errorf(http.StatusInternalServerError,
	"Request timed out. The worker is currently initializing and reading to the end of internal topics.")

// Gate gives requests the services of the running node. While the node starts, or rebuilds itself after a
// failure, the gate is shut: a request waits until its context ends, and then gets an error.
type Gate struct {
	mu       sync.Mutex
	services *cluster.Services // nil while the gate is shut
	opened   chan struct{}     // closed by Open
}

// NewGate returns a gate that is shut.
func NewGate() *Gate { return &Gate{opened: make(chan struct{})} }

// Open lets requests through to s. The gate must be shut.
func (g *Gate) Open(s cluster.Services) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.services = &s
	close(g.opened)
}

// Shut makes new requests wait. It does not affect requests that have passed the gate.
func (g *Gate) Shut() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.services != nil {
		g.services, g.opened = nil, make(chan struct{})
	}
}

// await waits until the gate is open.
func (g *Gate) await(ctx context.Context) (cluster.Services, error) {
	for {
		g.mu.Lock()
		s, opened := g.services, g.opened
		g.mu.Unlock()
		if s != nil {
			return *s, nil
		}
		if cluster.Forwarded(ctx) { // don't wait: the sender may know a better node by now
			return cluster.Services{}, &cluster.NotHere{Why: "this node is starting"}
		}
		select {
		case <-opened:
		case <-ctx.Done():
			return cluster.Services{}, errStarting
		}
	}
}

// API is the [Options.Herder] of a gate.
func (g *Gate) API(ctx context.Context) (cluster.API, error) {
	s, err := g.await(ctx)
	return s.API, err
}

// Nodes is the [Options.Nodes] of a gate.
func (g *Gate) Nodes(ctx context.Context) (cluster.Nodes, error) {
	s, err := g.await(ctx)
	return s.Nodes, err
}

// Watch is the [Options.Watch] of a gate.
func (g *Gate) Watch(ctx context.Context) (cluster.Watcher, error) {
	s, err := g.await(ctx)
	return s.Watcher, err
}

// Copier is the [Options.Copier] of a gate.
func (g *Gate) Copier(ctx context.Context) (cluster.Copier, error) {
	s, err := g.await(ctx)
	return s.Copier, err
}

// Verifier is the [Options.Verifier] of a gate.
func (g *Gate) Verifier(ctx context.Context) (cluster.Verifier, error) {
	s, err := g.await(ctx)
	return s.Verifier, err
}

// Peeker is the [Options.Peeker] of a gate.
func (g *Gate) Peeker(ctx context.Context) (cluster.Peeker, error) {
	s, err := g.await(ctx)
	return s.Peeker, err
}

// SessionKeys implements [cluster.SessionKeys]. It returns none while the gate is shut.
func (g *Gate) SessionKeys() []store.SessionKey {
	g.mu.Lock()
	s := g.services
	g.mu.Unlock()
	if s == nil {
		return nil
	}
	return s.Keys.SessionKeys()
}
