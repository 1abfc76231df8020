package verifier

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/actors/verify"
	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/rowcheck"
)

const (
	urlSetting = "connection.url"
	// neighborTimeout bounds the examination of one other sink.
	neighborTimeout = time.Minute
)

// neighbors finds the other sinks that write to a run's targets, whose rows a repair must not delete.
type neighbors struct {
	*job
	own rowcheck.Locator
}

// footprint is where a sink writes.
type footprint struct {
	url     string              // "" if it cannot be resolved
	storage map[string][]string // by target; nil if the targets are unknown
	err     error               // why storage is incomplete
}

// sharing implements [verify.Plan.Shared].
func (n neighbors) sharing(ctx context.Context, targets []string) map[string]verify.Sharing {
	configs, others := n.v.o.Configs.Snapshot(), map[string]footprint{} // a sink may be newer than the run
	for _, name := range configs.Connectors() {
		config := configs.Config(name)
		if name != n.name && config[urlSetting] != "" && n.v.o.Plugins.Kind(config) != string(connectors.SourceKind) {
			others[name] = n.examine(ctx, name, config)
		}
	}
	// These ids come last: a restart of the server, which changes them, also breaks the run's connection.
	own, out := footprint{url: n.address(ctx, n.configs.Config(n.name))}, map[string]verify.Sharing{}
	own.locate(ctx, n.own, targets)
	for name, other := range others {
		for _, target := range targets {
			sharing := own.shares(target, other)
			if out[target] = max(out[target], sharing); sharing == verify.MaybeShared {
				n.v.o.Log.Warn("Verify cannot check whether two sinks share a target, and deletes no rows in it",
					"sink", n.name, "other", name, "target", target,
					"err", n.v.o.Plugins.HideSecrets(cmp.Or(other.err, own.err)))
			}
		}
	}
	return out
}

func (n neighbors) address(ctx context.Context, config map[string]string) string {
	resolved, err := n.v.o.Plugins.Resolve(ctx, config)
	url := cmp.Or(resolved[urlSetting], config[urlSetting])
	if err != nil && strings.Contains(url, "${") {
		return ""
	}
	return strings.TrimSpace(url)
}

func (n neighbors) examine(ctx context.Context, name string, config map[string]string) footprint {
	ctx, cancel := context.WithTimeout(ctx, neighborTimeout)
	defer cancel()
	parts := &worker.VerifyParts{Config: n.v.o.Worker.Config}
	defer parts.Close()
	f := footprint{url: n.address(ctx, config)}
	var targets []string
	w, err := parts.Writer(ctx, name, config)
	if err == nil && w.System() == n.own.System() {
		targets, err = w.Targets(ctx)
	}
	if f.err = err; err == nil {
		f.locate(ctx, w, targets)
	}
	return f
}

// locate adds targets. It stops querying the destination after the first error.
func (f *footprint) locate(ctx context.Context, l rowcheck.Locator, targets []string) {
	f.storage = map[string][]string{}
	for _, target := range targets {
		if f.storage[target] = nil; f.err == nil {
			f.storage[target], f.err = l.Storage(ctx, target)
		}
	}
}

// shares reports whether another sink writes to one of f's targets. Without the servers' ids, similar names decide.
func (f *footprint) shares(target string, other footprint) (sharing verify.Sharing) {
	if other.storage == nil && (other.url == "" || databaseOf(other.url) == databaseOf(f.url)) {
		return verify.MaybeShared
	}
	for name, ids := range other.storage {
		switch {
		case slices.ContainsFunc(ids, func(id string) bool { return slices.Contains(f.storage[target], id) }):
			return verify.Shared
		case name == target && other.url == f.url: // a load balancer may lead to several primaries
			return verify.Shared
		case cmp.Or(f.err, other.err) != nil && strings.EqualFold(unqualified(name), unqualified(target)):
			sharing = verify.MaybeShared
		}
	}
	return sharing
}

func unqualified(name string) string { return name[strings.LastIndex(name, ".")+1:] }

// databaseOf returns the name of a JDBC URL's database or file, and "" for other URLs.
func databaseOf(url string) string {
	if !strings.HasPrefix(url, "jdbc:") {
		return ""
	}
	url, _, _ = strings.Cut(url, "?")
	return url[strings.LastIndexAny(url, "/:")+1:]
}
