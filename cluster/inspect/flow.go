package inspect

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
)

// Flow implements [cluster.Charts].
func (in *Inspector) Flow(ctx context.Context, visible func(connector string) bool) (cluster.Flow, error) {
	all, silent, err := in.Reports(ctx, "")
	if err != nil {
		return cluster.Flow{}, err
	}
	reports := make(map[string][]cluster.TaskReport)
	for _, r := range all {
		reports[r.Connector] = append(reports[r.Connector], r)
	}
	configs := in.o.Configs.Snapshot()
	var members []flowMember
	for _, name := range configs.Connectors() {
		if !visible(name) {
			continue
		}
		config := configs.Config(name)
		active, _ := in.o.Herder.Topics(ctx, name) // without topic tracking, the configuration names the topics
		m := flowMember{name: name, kind: in.o.Plugins.Kind(config), config: config, active: active,
			reports: reports[name], complete: len(reports[name]) >= configs.TaskCount(name)}
		if m.lag, _ = cluster.TotalLag(m.reports); m.isSink() && (m.lag == nil || !m.complete) {
			m.lag, _ = in.FailedLag(ctx, name)
		}
		members = append(members, m)
	}
	out := flowOf(members)
	out.Silent = silent
	return out, nil
}

// flowMember holds the facts about one connector of the graph.
type flowMember struct {
	name, kind string
	config     map[string]string // raw
	active     []string          // the topics that it has used
	reports    []cluster.TaskReport
	complete   bool   // every task has reported
	lag        *int64 // of a sink; nil: unknown
}

func flowOf(members []flowMember) cluster.Flow {
	out := cluster.Flow{Connectors: []cluster.FlowConnector{}, Topics: []cluster.FlowTopic{},
		Edges: []cluster.FlowEdge{}}
	for _, m := range members {
		node := m.node()
		out.Connectors = append(out.Connectors, node)
		out.Edges = append(out.Edges, m.edges(node)...)
	}
	rates, unknown := make(map[string]*float64), make(map[string]bool)
	for _, e := range out.Edges {
		sum := rates[e.Topic]
		switch {
		case e.Kind == cluster.EdgeReads:
		case e.Rate == nil:
			unknown[e.Topic] = true
		case sum == nil:
			sum = new(*e.Rate)
		default:
			*sum += *e.Rate
		}
		rates[e.Topic] = sum
	}
	for _, name := range slices.Sorted(maps.Keys(rates)) {
		topic := cluster.FlowTopic{Name: name}
		if !unknown[name] {
			topic.Rate = rates[name]
		}
		out.Topics = append(out.Topics, topic)
	}
	return out
}

func (m *flowMember) isSink() bool { return m.kind == string(connectors.SinkKind) }

func (m *flowMember) node() cluster.FlowConnector {
	out := cluster.FlowConnector{Name: m.name, Type: m.kind, Class: m.config["connector.class"], Lag: m.lag}
	if m.isSink() {
		out.Pattern = commonconfig.Parse(m.config).TopicsRegex
	}
	if m.complete {
		out.Rate = new(0.0)
		for _, r := range m.reports {
			*out.Rate += r.Rate
		}
	}
	return out
}

func (m *flowMember) edges(node cluster.FlowConnector) []cluster.FlowEdge {
	settings := commonconfig.Parse(m.config)
	kind, topics := cluster.EdgeWrites, m.written()
	if m.isSink() || m.kind != string(connectors.SourceKind) && len(settings.Topics) > 0 {
		kind, topics = cluster.EdgeReads, m.read()
	}
	var out []cluster.FlowEdge
	used := slices.DeleteFunc(slices.Clone(topics), func(t string) bool { return !slices.Contains(m.active, t) })
	for _, topic := range topics {
		e := cluster.FlowEdge{Connector: m.name, Topic: topic, Kind: kind, Active: slices.Contains(used, topic)}
		// Tasks count records in total and not by topic.
		if len(topics) == 1 || e.Active && len(used) == 1 || node.Rate != nil && *node.Rate == 0 {
			e.Rate = node.Rate
		}
		if len(topics) == 1 {
			e.Lag = node.Lag
		} else if node.Lag != nil && m.complete {
			e.Lag = m.lagIn(topic)
		}
		out = append(out, e)
	}
	for _, topic := range literalTopics(settings.DeadLetters.Topic) {
		skipped := slices.ContainsFunc(m.reports, func(r cluster.TaskReport) bool { return r.Skipped > 0 })
		out = append(out,
			cluster.FlowEdge{Connector: m.name, Topic: topic, Kind: cluster.EdgeDeadLetters, Active: skipped})
	}
	return out
}

// written returns the topics of a source. Until it has written a record, only its setting topic names one, and a
// transform may still route the records elsewhere.
func (m *flowMember) written() []string {
	if len(m.active) > 0 {
		return slices.Sorted(slices.Values(m.active))
	}
	return literalTopics(m.config["topic"])
}

// read returns the topics of a sink. The active topics include those of earlier configurations, which are skipped.
func (m *flowMember) read() []string {
	out := literalTopics(m.config["topics"])
	indirect := strings.Contains(m.config["topics"]+m.config["topics.regex"], "${")
	for _, topic := range m.active {
		if indirect || worker.Reads(m.config, topic) {
			out = append(out, topic)
		}
	}
	for _, r := range m.reports {
		out = slices.AppendSeq(out, maps.Keys(r.TopicLags))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// lagIn returns a sink's lag in one topic, or nil if a task does not report its lag by topic.
func (m *flowMember) lagIn(topic string) (sum *int64) {
	for _, r := range m.reports {
		if r.Partitions > 0 && r.TopicLags == nil {
			return nil
		}
		if lag, ok := r.TopicLags[topic]; ok {
			if sum == nil {
				sum = new(int64(0))
			}
			*sum += lag
		}
	}
	return sum
}

// literalTopics returns the topics of a list, without references to config providers and other placeholders.
func literalTopics(list string) (out []string) {
	for _, topic := range commonconfig.List(list) {
		if !strings.Contains(topic, "${") {
			out = append(out, topic)
		}
	}
	return out
}
