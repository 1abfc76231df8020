package dbcopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// planning is the work on one request.
type planning struct {
	*Copier
	request cluster.CopyRequest
	permit  cluster.Permit

	stored       *store.Snapshot
	exists       bool // both connectors are stored
	from, to     address
	source, sink config
	tables       []table                          // the tables to copy
	captured     map[string]cluster.TableProgress // the tables that a stored copy has already
	plan         cluster.CopyPlan                 // may contain secrets until result has removed them
}

func newPlanning(c *Copier, r cluster.CopyRequest, permit cluster.Permit) *planning {
	return &planning{Copier: c, request: r, permit: permit, captured: map[string]cluster.TableProgress{},
		plan: cluster.CopyPlan{Problems: []cluster.CopyProblem{}, Notes: []string{}, Tables: []cluster.CopyTable{},
			Skipped: []cluster.SkippedTable{}, DDL: []string{}}}
}

func (p *planning) note(format string, args ...any) {
	p.plan.Notes = append(p.plan.Notes, fmt.Sprintf(format, args...))
}

func (p *planning) problem(side, format string, args ...any) {
	err := fmt.Errorf(format, args...)
	problem := cluster.CopyProblem{Side: side, Cause: advice.Of(err).Cause, Message: err.Error()}
	if !slices.Contains(p.plan.Problems, problem) {
		p.plan.Problems = append(p.plan.Problems, problem)
	}
}

// check fills the plan. It returns an error for a bad request or a fault of Kafka; the servers' faults are problems.
func (p *planning) check(ctx context.Context) error {
	if err := p.parse(); err != nil {
		return err
	}
	p.Herder.CatchUp(ctx)
	p.stored = p.Configs.Snapshot()
	if err := p.configure(); err != nil {
		return err
	}
	if err := p.permitBoth(ctx); err != nil {
		return err
	}
	all, sourceErr := p.listTables(ctx)
	if p.exists {
		progress, err := p.progress(ctx, p.source, p.sink)
		if err != nil && sourceErr == nil {
			return err
		}
		for _, t := range cmp.Or(progress, &cluster.CopyProgress{}).Tables {
			p.captured[t.Name] = t
		}
	} else if err := p.chooseIdentity(ctx, sourceErr == nil); err != nil {
		return err
	}
	if sourceErr == nil {
		p.chooseTables(all)
		sourceErr = p.checkTopics(ctx)
	}
	if err := p.permitBoth(ctx); err != nil { // now with the topics
		return err
	}
	p.review(ctx, cluster.CopySource, p.source, sourceErr)
	p.review(ctx, cluster.CopyTarget, p.sink, p.checkTarget(ctx))
	if p.to.kind == sqlite && !p.Plugins.Standalone && p.sink["placement.require"] == "" {
		p.note("The SQLite file is on the node that runs the sink. With several machines, pin the sink to one with " +
			"placement.require.")
	}
	p.note("Secondary indexes, foreign keys, triggers and sequences are not copied.")
	return ctx.Err()
}

func (p *planning) permitBoth(ctx context.Context) error {
	if err := p.permit(ctx, p.source["name"], p.source); err != nil {
		return err
	}
	return p.permit(ctx, p.sink["name"], p.sink)
}

func (p *planning) parse() (err error) {
	r := p.request
	// With a dot, the sink of the copy "a" would also read the topics of "a.b".
	if !regexp.MustCompile(`^[A-Za-z0-9][\w-]{0,59}$`).MatchString(r.Name) {
		return invalid("The name must have 1 to 60 letters, digits, '-' and '_', and start with a letter or digit")
	}
	if p.from, err = parseAddress(r.Source); err != nil {
		return invalid("The source's URL %v", err)
	}
	if p.to, err = parseAddress(r.Target); err != nil {
		return invalid("The target's URL %v", err)
	}
	p.from.password, p.to.password = cmp.Or(r.SourcePassword, p.from.password), cmp.Or(r.TargetPassword, p.to.password)
	switch {
	case p.from.kind == sqlite:
		return invalid("The source must be PostgreSQL, MySQL or MariaDB: SQLite has no log of changes")
	case p.from.kind == iceberg:
		return invalid("The source must be PostgreSQL, MySQL or MariaDB: an Iceberg catalog can only be the target")
	case p.from.place() == p.to.place():
		return invalid("The source and the target are the same database")
	}
	for _, name := range []string{"name", "connector.class", prefixSetting, includeSetting, "topics.regex"} {
		_, inSource := r.SourceSettings[name]
		if _, inSink := r.SinkSettings[name]; inSource || inSink {
			return invalid("A copy sets %s itself", name)
		}
	}
	return nil
}

// configure builds both configurations, except for their identity and tables. A stored copy keeps its settings.
func (p *planning) configure() error {
	sourceName, sinkName := p.request.Name+cluster.CopySourceSuffix, p.request.Name+cluster.CopySinkSuffix
	source, sink := p.stored.Config(sourceName), p.stored.Config(sinkName)
	conflict := func(what string) error {
		return cluster.Errorf(http.StatusConflict, "%s. Choose another name, or delete it with troupe delete --cleanup",
			what)
	}
	// A sink alone remains from an interrupted start, or from a copy whose source was deleted.
	orphan := sink[tablecopy.TargetSetting] == "true" &&
		strings.HasPrefix(sink["topics.regex"], prefixPattern(p.request.Name))
	switch p.exists = isPair(source, sink); {
	case p.exists && !p.samePlaces(source, sink):
		return conflict("The copy " + p.request.Name + " has another source or target")
	case p.exists && p.request.Registry != "" && p.request.Registry != source["value.converter.schema.registry.url"]:
		return conflict("The copy " + p.request.Name + " does not use this registry")
	case p.exists:
		p.source, p.sink = maps.Clone(source), maps.Clone(sink)
	case source != nil:
		return conflict("The connector " + sourceName + " exists and is not part of a copy")
	case sink != nil && !orphan:
		return conflict("The connector " + sinkName + " exists and is not part of a copy")
	default:
		p.source, p.sink = sourceSettings(p.from.kind), sinkSettings()
		if p.to.kind == iceberg {
			p.setIceberg()
		}
		p.source["name"], p.sink["name"] = sourceName, sinkName
		p.setIdentity("", p.request.Name) // provisional, so that the configurations are valid
		p.setClients()
		p.setConverters()
	}
	p.setConnections()
	maps.Copy(p.source, p.request.SourceSettings)
	maps.Copy(p.sink, p.request.SinkSettings)
	return nil
}

func (p *planning) samePlaces(source, sink config) bool {
	for name, value := range sourcePlace(p.from) {
		if source[name] != value {
			return false
		}
	}
	if p.to.kind == iceberg {
		return p.sameCatalog(sink)
	}
	to, err := parseAddress(sink["connection.url"])
	return err == nil && to.place() == p.to.place()
}

// chooseIdentity takes the first of the prefixes NAME, NAME-2, … that has no offset, topic or slot. An old offset would
// suppress the snapshot, and an old topic or slot would bring back deleted rows. Nothing is deleted.
func (p *planning) chooseIdentity(ctx context.Context, sourceResponds bool) error {
	server, err := p.Herder.Server(ctx)
	if err != nil {
		return err
	}
	used, err := p.usedPrefixes(ctx)
	if err != nil {
		return err
	}
	for n, prefix := 2, p.request.Name; ; n, prefix = n+1, fmt.Sprintf("%s-%d", p.request.Name, n) {
		p.setIdentity(server.KafkaClusterID, prefix)
		hasSlot := sourceResponds && p.request.SourceSettings["slot.name"] == "" && p.reportSlot(ctx)
		if hasSlot || used[prefix] {
			continue
		}
		if prefix != p.request.Name {
			p.note("The name %s has been used before, so the new topics start with %s. The old topics stay.",
				p.request.Name, prefix)
		}
		return nil
	}
}

func (p *planning) usedPrefixes(ctx context.Context) (map[string]bool, error) {
	used, name := map[string]bool{}, p.source["name"]
	for _, other := range p.stored.Connectors() {
		first, _, _ := strings.Cut(p.stored.Config(other)[prefixSetting], ".")
		used[first] = true
	}
	offsets, err := p.Herder.SourceOffsets(name, p.source).All(ctx, name)
	for _, o := range offsets {
		server, _ := o.Partition.Get("server")
		used[server.Str()] = true
	}
	// The worker's own client asks, because the request's overrides are not validated yet.
	ends, endsErr := p.Topics.Ends(ctx, p.sink["name"],
		config{"topics.regex": prefixPattern(p.request.Name) + `(-\d+)?(\..+|-history)`})
	for tp, end := range ends.Offsets {
		first, _, isTable := strings.Cut(strings.ReplaceAll(tp.Topic, "_u005f", "_"), ".")
		if !isTable {
			first = strings.TrimSuffix(first, "-history")
		}
		// An empty topic with one partition may have been created for this copy.
		used[first] = used[first] || end > 0 || tp.Partition > 0
	}
	return used, errors.Join(err, endsErr)
}

// reportSlot reports whether the source's slot exists, and notes how to drop it.
func (p *planning) reportSlot(ctx context.Context) (exists bool) {
	left, _ := p.Plugins.Remainders(ctx, p.source["name"], p.source, false) // validation reports the server's faults
	for _, r := range left {
		if exists = exists || r.Kind == "replication slot"; exists && r.SQL != "" {
			p.note("An earlier copy has left the %s %s. To drop it, run: %s", r.Kind, r.Name,
				strings.TrimSpace(r.SQL+" "+r.Cost))
		}
	}
	return exists
}

// review validates a configuration. failure is the error of an earlier request to the same server, or nil.
func (p *planning) review(ctx context.Context, side string, c config, failure error) {
	if cause := advice.Of(failure).Cause; cause == advice.Authentication || cause == advice.Unreachable {
		p.problem(side, "%w", failure) // another attempt would take as long, and could lock the account
		return
	}
	check := p.Plugins.Review(ctx, configdef.Nullable(c))
	for _, e := range check.Errors {
		p.problem(side, "%s", e.Message)
	}
	if failure != nil && len(check.Errors) == 0 {
		p.problem(side, "%w", failure)
	}
	for _, w := range check.Warnings {
		if own := c["publication.name"]; own != "" && strings.Contains(w.Message, "publication "+own+" lacks") {
			continue // the task publishes added tables when it restarts
		}
		p.note("Warning about the %s: %s", side, w.Message)
	}
}

// result returns the plan, or err, without secrets.
func (p *planning) result(ctx context.Context, err error) (*cluster.CopyPlan, error) {
	if _, own := errors.AsType[*cluster.Error](err); own {
		return nil, err
	} else if err != nil {
		return nil, p.Plugins.HideSecrets(err)
	}
	var secrets []string
	for _, c := range []config{p.source, p.sink} {
		passwords := p.Plugins.Passwords(ctx, c)
		secrets = append(secrets, redact.Secrets(c, passwords)...)
		p.plan.Connectors = append(p.plan.Connectors, redact.Config(c, passwords))
	}
	// Hiding a password that is also a public word, such as the user's name, would reveal it.
	public := fmt.Sprint(p.plan.Connectors)
	secrets = slices.DeleteFunc(secrets, func(secret string) bool { return strings.Contains(public, secret) })
	hide := func(text string) string { return redact.Text(redact.Remove(p.Plugins.Resolver.Hide(text), secrets)) }
	for i, problem := range p.plan.Problems {
		p.plan.Problems[i].Message = hide(problem.Message)
	}
	for i, note := range p.plan.Notes {
		p.plan.Notes[i] = hide(note)
	}
	return &p.plan, nil
}
