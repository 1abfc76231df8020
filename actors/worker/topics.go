package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/actors/source"
	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/kafkajob"
)

// topicGroup is one group of topic.creation rules (KIP-158).
type topicGroup struct {
	include, exclude *javaregex.Pattern // nil: everything; nothing
	replicas         int16
	partitions       int32
	replicasSetting  string // from which replicas comes
	configs          map[string]*string
}

func (g *topicGroup) matches(topic string) bool {
	return (g.include == nil || g.include.MatchString(topic)) && (g.exclude == nil || !g.exclude.MatchString(topic))
}

// checkTopicCreation is what a connector's start checks of its rules.
func checkTopicCreation(enabled bool, config map[string]string) error {
	_, err := parseTopicGroups(enabled, config)
	return err
}

// parseTopicGroups returns the groups in order, the default last; none when the
// connector has no topic.creation setting or the worker forbids them.
func parseTopicGroups(enabled bool, config map[string]string) ([]topicGroup, error) {
	any := false
	for k := range config {
		any = any || strings.HasPrefix(k, "topic.creation.")
	}
	if !enabled || !any {
		return nil, nil
	}
	def, err := parseTopicGroup(config, "default", nil)
	if err != nil {
		return nil, err
	}
	var groups []topicGroup
	for _, name := range commonconfig.Parse(config).TopicCreationGroups {
		if name == "default" {
			continue
		}
		g, err := parseTopicGroup(config, name, def)
		if err != nil {
			return nil, err
		}
		groups = append(groups, *g)
	}
	return append(groups, *def), nil
}

func parseTopicGroup(config map[string]string, name string, def *topicGroup) (*topicGroup, error) {
	prefix := "topic.creation." + name + "."
	g := &topicGroup{configs: make(map[string]*string)}
	if def != nil {
		g.replicas, g.replicasSetting, g.partitions = def.replicas, def.replicasSetting, def.partitions
	}
	number := func(key, what string, bits int) (int64, bool, error) {
		v, ok := config[prefix+key]
		if v = strings.TrimSpace(v); !ok {
			if def == nil {
				return 0, false, connectors.ConfigError("Missing required configuration %q which has no default value.", prefix+key)
			}
			return 0, false, nil
		}
		n, err := strconv.ParseInt(v, 10, bits)
		if err != nil {
			return 0, false, connectors.ConfigError("Invalid value %s for configuration %s: Not a number of type %s", v, prefix+key, map[int]string{16: "SHORT", 32: "INT"}[bits])
		}
		if n != -1 && n < 1 {
			return 0, false, connectors.ConfigError("Invalid value %s for configuration %s: %s", v, prefix+key, what)
		}
		return n, true, nil
	}
	n, ok, err := number("replication.factor", "Replication factor must be positive and not larger than the number of brokers in the Kafka cluster, or -1 to use the broker's default", 16)
	if err != nil {
		return nil, err
	}
	if ok {
		g.replicas, g.replicasSetting = int16(n), prefix+"replication.factor"
	}
	if n, ok, err = number("partitions", "Number of partitions must be positive, or -1 to use the broker's default", 32); err != nil {
		return nil, err
	}
	if ok {
		g.partitions = int32(n)
	}
	for key, dst := range map[string]**javaregex.Pattern{"include": &g.include, "exclude": &g.exclude} {
		patterns := commonconfig.List(config[prefix+key])
		if len(patterns) == 0 || name == "default" {
			continue
		}
		re, err := javaregex.Compile(strings.Join(patterns, "|"))
		if err != nil {
			return nil, connectors.ConfigError("Invalid value %s for configuration %s: Syntax error in regular expression: %v", config[prefix+key], prefix+key, err)
		}
		*dst = re
	}
	if name != "default" && g.include == nil {
		return nil, connectors.ConfigError("Missing required configuration %q which has no default value.", prefix+"include")
	}
	for k, v := range config {
		key, ok := strings.CutPrefix(k, prefix)
		if ok && !slices.Contains([]string{"include", "exclude", "replication.factor", "partitions"}, key) {
			g.configs[key] = &v
		}
	}
	return g, nil
}

// topicCreator creates the topics of one source task, by the connector's rules.
type topicCreator struct {
	w      *Worker
	id     connectors.TaskID
	config map[string]string
	groups []topicGroup
	log    *slog.Logger
}

func newTopicCreator(w *Worker, id connectors.TaskID, config map[string]string, log *slog.Logger) (source.TopicEnsurer, error) {
	groups, err := parseTopicGroups(w.TopicCreation, config)
	if err != nil || groups == nil {
		return nil, err
	}
	return &topicCreator{w: w, id: id, config: config, groups: groups, log: log}, nil
}

// Ensure implements source.TopicEnsurer.
func (t *topicCreator) Ensure(ctx context.Context, topics ...string) error {
	if len(topics) > 1 {
		topics = t.createTogether(ctx, topics)
	}
	for _, topic := range topics {
		if err := t.create(ctx, topic, t.groupOf(topic)); err != nil {
			return err
		}
	}
	return nil
}

// createTogether creates the missing topics with one request for each group. It returns the topics that may still be
// missing, whose errors [topicCreator.create] reports.
func (t *topicCreator) createTogether(ctx context.Context, topics []string) (left []string) {
	client, err := t.w.adminClient(t.config, t.clientID())
	if err != nil {
		return topics
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	admin := kadm.NewClient(client)
	listed, err := admin.ListTopics(ctx, topics...)
	if err != nil {
		return topics
	}
	missing := make(map[int][]string) // by the index of the group
	for _, topic := range topics {
		if found, ok := listed[topic]; !ok || found.Err != nil {
			i := t.groupIndex(topic)
			missing[i] = append(missing[i], topic)
		}
	}
	for i, names := range missing {
		g := t.groups[i]
		results, err := admin.CreateTopics(ctx, g.partitions, g.replicas, g.configs, names...)
		for _, topic := range names {
			if result, ok := results[topic]; err != nil || !ok || result.Err != nil {
				left = append(left, topic)
			}
		}
	}
	return left
}

func (t *topicCreator) clientID() string { return "connector-adminclient-" + t.id.String() }

func (t *topicCreator) groupOf(topic string) topicGroup { return t.groups[t.groupIndex(topic)] }

func (t *topicCreator) groupIndex(topic string) int {
	return slices.IndexFunc(t.groups, func(g topicGroup) bool { return g.matches(topic) })
}

// create creates a topic unless it exists, or the client may not create it.
func (t *topicCreator) create(ctx context.Context, topic string, g topicGroup) error {
	err := t.w.createTopic(ctx, t.config, t.clientID(), topic, g.partitions, g.replicas, g.configs)
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.ClusterAuthorizationFailed), errors.Is(err, kerr.UnsupportedVersion):
		t.log.Warn("the broker does not let this client create topics; leaving it to the broker's own topic creation", "topic", topic, "err", err)
		return nil
	case err != nil:
		class := kafkaclient.ClassOf(err)
		if class == connectors.Crash {
			class = connectors.Configuration // as Kafka Connect does
		}
		err = &connectors.Error{JavaClass: connectors.ConnectException, Class: class, Cause: err,
			Msg: fmt.Sprintf("Task failed to create new topic (name=%s, numPartitions=%d, replicationFactor=%d, replicasAssignments=null, configs={}). Ensure that the task is authorized to create topics or that the topic exists and restart the task", topic, g.partitions, g.replicas)}
	}
	if errors.Is(err, kerr.InvalidReplicationFactor) {
		return replicationError(err, advice.Configuration, g.replicasSetting, g.replicas)
	}
	return err
}

// createTimeout bounds the making of one topic.
const createTimeout = 60 * time.Second

// createTopic creates a topic unless it exists, with an admin client of the
// connector's settings.
func (w *Worker) createTopic(ctx context.Context, config map[string]string, clientID, topic string, partitions int32, replicas int16, configs map[string]*string) error {
	cl, err := w.adminClient(config, clientID)
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	err = kafkajob.Topic{Name: topic, Partitions: partitions, Replicas: replicas, Configs: configs}.Ensure(ctx, cl)
	if err != nil {
		return kafkaclient.RequestError("creating topic "+topic, err)
	}
	return nil
}
