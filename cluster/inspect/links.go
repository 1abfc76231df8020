package inspect

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/cluster"
)

const (
	// probeInterval is how often the other nodes are probed while the links are being read.
	probeInterval = 5 * time.Second
	// probeWait is how long a request waits for a probe that it has started. A liveness check has about a second.
	probeWait = 250 * time.Millisecond
)

// links holds the failures of this node's latest requests to other nodes. It is safe for concurrent use.
type links struct {
	mu     sync.Mutex
	broken map[string]cluster.BrokenLink // by the other node's id
}

// note records the outcome of a request to a node.
func (l *links) note(from string, to cluster.NodeView, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// A node that responds is reachable, unless it refuses the sender.
	refusal, responded := errors.AsType[*cluster.Error](err)
	if err == nil || responded && refusal.Status != http.StatusUnauthorized && refusal.Status != http.StatusForbidden {
		delete(l.broken, to.ID)
		return
	}
	text := err.Error()
	if _, cause, ok := strings.Cut(text, "could not be reached: "); ok {
		text = cause
	}
	if strings.Contains(text, context.DeadlineExceeded.Error()) {
		text = "no response within " + answerTime.String()
	}
	since := time.Now().UTC()
	if old, ok := l.broken[to.ID]; ok {
		since = old.Since
	}
	if l.broken == nil {
		l.broken = make(map[string]cluster.BrokenLink)
	}
	l.broken[to.ID] = cluster.BrokenLink{From: from, To: to.ID, URL: to.URL, Error: text, Since: since}
}

// among returns the broken links to members, and forgets those to nodes that have left.
func (l *links) among(members map[string]bool) []cluster.BrokenLink {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := []cluster.BrokenLink{}
	for id, link := range l.broken {
		if members[id] {
			out = append(out, link)
		} else {
			delete(l.broken, id)
		}
	}
	return out
}

// BrokenLinks implements [cluster.Watcher].
func (in *Inspector) BrokenLinks(ctx context.Context, wait bool) []cluster.BrokenLink {
	if in.o.Cluster == nil {
		return []cluster.BrokenLink{}
	}
	probe := in.othersLinks.refresh("",
		func(_ []cluster.BrokenLink, age time.Duration) bool { return age >= probeInterval }, in.probe)
	if wait {
		await(ctx, probeWait, probe)
	}
	members := map[string]bool{in.o.Node: true}
	for _, n := range in.o.Cluster.OtherNodes() {
		members[n.ID] = true
	}
	out := in.ownLinks.among(members)
	if others, age, ok := in.othersLinks.get(""); ok && age < 2*probeInterval {
		for _, l := range others {
			if members[l.From] && members[l.To] {
				out = append(out, l)
			}
		}
	}
	// This node's own links come first: they are the freshest, and explain its missing reports.
	foreign := func(l cluster.BrokenLink) string { return map[bool]string{true: l.From}[l.From != in.o.Node] }
	slices.SortFunc(out, func(a, b cluster.BrokenLink) int {
		return cmp.Or(cmp.Compare(foreign(a), foreign(b)), cmp.Compare(a.To, b.To))
	})
	return out
}

// probe asks the other nodes for their broken links, which also tests this node's links to them.
func (in *Inspector) probe(ctx context.Context, _ []cluster.BrokenLink) ([]cluster.BrokenLink, error) {
	var out []cluster.BrokenLink
	in.askOthers(ctx, func(ctx context.Context, url string) (func(), error) {
		theirs, err := in.o.Peers.BrokenLinks(ctx, url)
		return func() { out = append(out, theirs...) }, err
	})
	return out, nil
}
