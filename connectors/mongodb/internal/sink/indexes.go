package sink

import (
	"context"
	"slices"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

const indexInterval = 20 * time.Second

// indexCheck finds business keys without an index. It examines one collection for each topic, and its risks name the
// topic, because the names of collections and fields can be record data.
type indexCheck struct {
	lookups map[string]*lookup // by topic
}

type lookup struct {
	target  server.Namespace
	filter  document.Doc
	checked time.Time
	indexed bool
}

// note remembers the filter of a write.
func (c *indexCheck) note(topic string, target server.Namespace, filter document.Doc) {
	if filter.Empty() || filter.Get("_id").Type != document.Missing || c.lookups[topic] != nil ||
		len(c.lookups) == maxPlans {
		return
	}
	if c.lookups == nil {
		c.lookups = map[string]*lookup{}
	}
	c.lookups[topic] = &lookup{target: target, filter: filter}
}

// run examines the collections that are due.
func (c *indexCheck) run(ctx context.Context, client *server.Client, tc connectors.SinkTaskContext) {
	for topic, l := range c.lookups {
		if l.indexed || time.Since(l.checked) < indexInterval {
			continue
		}
		l.checked = time.Now()
		indexes, err := client.List(ctx, l.target.Database, document.Of("listIndexes", l.target.Collection))
		if err != nil {
			return // the user may lack the privilege, and a write reports any other cause
		}
		l.indexed = slices.ContainsFunc(indexes, func(index document.Doc) bool {
			first, _ := index.Get("key").Doc().First()
			return first == "$**" || l.filter.Get(first).Type != document.Missing
		})
		var risks []connectors.Finding
		if !l.indexed {
			risks = append(risks, connectors.Finding{Code: finding.IndexMissing, Subject: topic,
				Message: "No index starts with a key field of the topic " + topic +
					", so each write scans its collection.",
				Cure: advice.Outside("Create an index on the fields of the business key.")})
		}
		connectors.SetRisks(tc, "index of "+topic, risks)
	}
}
