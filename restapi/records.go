package restapi

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/auditlog"
	"github.com/troupeio/troupe/restapi/access"
)

// maxTopicName is Kafka's limit.
const maxTopicName = 249

// recordAPI handles the requests that show topics and records.
type recordAPI struct {
	runner         *runner
	watch          *watchAPI
	peeker         func(context.Context) (cluster.Peeker, error)
	internalTopics []string
	hasRoles       bool
	unmaskTap      bool // the default of the tap's parameter unmask
}

// topics handles GET /topics. It lists the topics that the user's connectors may use.
func (a *recordAPI) topics(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		peeker, err := a.peeker(ctx)
		if err != nil {
			return err
		}
		all, err := peeker.Topics(ctx)
		if err != nil {
			return err
		}
		limit, offered := principalOf(ctx).TopicLimit(access.Editor, ""), []string{}
		for _, topic := range all {
			if limit.Allows(topic) && !slices.Contains(a.internalTopics, topic) {
				offered = append(offered, topic)
			}
		}
		writeJSON(w, http.StatusOK, offered)
		return nil
	})
}

// records handles GET /topics/{topic}/records.
func (a *recordAPI) records(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		q, err := recordQuery(r.vars["topic"], r.query)
		if err != nil {
			return err
		}
		peeker, err := a.peeker(ctx)
		if err != nil {
			return err
		}
		users := sync.OnceValue(func() []string { return peeker.ConnectorsOf(ctx, q.Topic) })
		if err := a.checkRead(principalOf(ctx), q.Topic, users); err != nil {
			return err
		}
		page, err := peeker.Records(ctx, q)
		if err == nil {
			noteRead(r, auditlog.Records)
			writeJSON(w, http.StatusOK, page)
		}
		return err
	})
}

// checkRead returns a 403 unless p may read a topic. A grant covers the topics of its patterns or, without patterns,
// the topics of its connectors. connectors returns those that use the topic.
func (a *recordAPI) checkRead(p *access.Principal, topic string, connectors func() []string) error {
	if !a.hasRoles && slices.Contains(a.internalTopics, topic) {
		return cluster.Errorf(http.StatusForbidden, "Topic %s is internal, so only an admin may read it, and this "+
			"worker has no roles. Set rest.users.file, or read the topic with a Kafka client", topic)
	}
	if p == nil || p.RoleOnAll() == access.Admin {
		return nil
	}
	if slices.Contains(a.internalTopics, topic) {
		return require(p, p.RoleOnAll(), access.Admin, ", because topic "+topic+" is internal")
	}
	for _, g := range p.Grants {
		single := &access.Principal{Grants: []access.Grant{g}}
		operates := func(connector string) bool { return single.RoleOn(connector) >= access.Operator }
		if limit := single.TopicLimit(access.Operator, ""); limit.Active() && limit.Allows(topic) ||
			g.Topics == nil && slices.ContainsFunc(connectors(), operates) {
			return nil
		}
	}
	return require(p, access.None, access.Operator,
		" with a pattern for topic "+topic+" or, without topic patterns, on a connector that uses it")
}

func recordQuery(topic string, query url.Values) (q cluster.RecordQuery, err error) {
	invalid := func(format string, args ...any) { err = cluster.Errorf(http.StatusBadRequest, format, args...) }
	number := func(name string, least, most int64) int64 {
		n, parseErr := strconv.ParseInt(query.Get(name), 10, 64)
		if parseErr != nil || n < least || n > most {
			invalid("%s must be a number from %d to %d", name, least, most)
		}
		return n
	}
	q = cluster.RecordQuery{Topic: topic, Cursor: query.Get("cursor"), Limit: cluster.DefaultRecords}
	if len(topic) > maxTopicName {
		invalid("A topic's name has at most %d characters", maxTopicName)
	}
	if query.Has("limit") {
		q.Limit = int(number("limit", 1, cluster.MaxRecords))
	}
	if query.Has("partition") {
		q.Partition = new(int32(number("partition", 0, 1<<31-1)))
	}
	if query.Has("offset") {
		q.Offset = new(number("offset", 0, 1<<63-1))
	}
	if query.Has("time") {
		at, parseErr := time.Parse(time.RFC3339Nano, query.Get("time"))
		if q.Time = &at; parseErr != nil {
			invalid("time must have the form 2026-12-18T03:00:00Z")
		}
	}
	if q.Offset != nil && q.Time != nil || q.Cursor != "" && (q.Offset != nil || q.Time != nil) {
		invalid("offset, time and cursor exclude each other")
	}
	return q, err
}

// tap handles GET /connectors/{connector}/tap.
func (a *recordAPI) tap(w http.ResponseWriter, r *request) {
	a.watch.tell(w, r, func(ctx context.Context, c cluster.Watcher) (any, error) {
		unmask, err := strconv.ParseBool(r.query.Get("unmask"))
		if !r.query.Has("unmask") {
			unmask = a.unmaskTap
		} else if err != nil {
			return nil, cluster.Errorf(http.StatusBadRequest, "unmask must be true or false")
		}
		tapped, err := c.Tap(ctx, r.vars["connector"], unmask)
		if err != nil || !unmask {
			return tapped, err
		}
		noteRead(r, auditlog.Records)
		return tapped, a.checkSamples(principalOf(ctx), tapped)
	})
}

// checkSamples returns a 403 if a sample comes from an internal topic that p may not read.
func (a *recordAPI) checkSamples(p *access.Principal, tapped *cluster.Tapped) error {
	for _, s := range tapped.Samples {
		if len(s.Stages) > 0 && slices.Contains(a.internalTopics, s.Stages[0].Topic) {
			return a.checkRead(p, s.Stages[0].Topic, nil)
		}
	}
	return nil
}
