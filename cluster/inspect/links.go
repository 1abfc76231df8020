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

// NodeProblems implements [cluster.Watcher].
func (in *Inspector) NodeProblems(ctx context.Context, wait bool) cluster.NodeProblems {
	if in.o.Cluster == nil {
		return cluster.NodeProblems{}
	}
	probe := in.probes.refresh("",
		func(_ cluster.NodeProblems, age time.Duration) bool { return age >= probeInterval }, in.probe)
	if wait {
		await(ctx, probeWait, probe)
	}
	members := map[string]bool{in.o.Node: true}
	for _, n := range in.o.Cluster.OtherNodes() {
		members[n.ID] = true
	}
	out := in.ownLinks.among(members)
	others, age, _ := in.probes.get("")
	if age < 2*probeInterval {
		for _, l := range others.Links {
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
	differ := slices.DeleteFunc(slices.Clone(others.UsersDiffer), func(id string) bool { return !members[id] })
	return cluster.NodeProblems{Links: out, UsersDiffer: differ}
}

// probe asks the other nodes for their broken links and their users, which also tests this node's links to them.
func (in *Inspector) probe(ctx context.Context, _ cluster.NodeProblems) (out cluster.NodeProblems, _ error) {
	in.askOthers(ctx, func(ctx context.Context, url string) (func(), error) {
		theirs, err := in.o.Peers.Probe(ctx, url)
		return func() {
			out.Links = append(out.Links, theirs.Links...)
			if in.o.Users != nil && in.o.Users().DifferFrom(theirs) {
				out.UsersDiffer = append(out.UsersDiffer, theirs.Node)
			}
		}, err
	})
	slices.Sort(out.UsersDiffer)
	return out, nil
}
