package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/cluster/txsupport"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// examineSettings reads the worker's properties as a start does. An error says that
// nothing else can be examined with them.
func (d *doctor) examineSettings(ctx context.Context, given map[string]string) error {
	var wrong workerconfig.Problems
	d.settings, d.resolver, wrong = d.Load(ctx, given)
	for _, p := range wrong {
		d.report.Settings = append(d.report.Settings, finding{levelProblem, p.Setting, p.Err.Error(), "change or remove it: the start stops here"})
	}
	if d.settings == nil {
		return errors.New("the worker's properties are not valid, and nothing else can be examined with them")
	}
	d.props = d.settings.Props
	for _, n := range d.settings.Notes {
		d.report.Settings = append(d.report.Settings, finding{levelNote, n.Setting, n.Text, ""})
	}
	d.examineWorkerClients()
	if len(d.report.Settings) == 0 {
		d.report.Settings = append(d.report.Settings, finding{levelOK, "worker.properties", "every setting is known and has its effect", ""})
	}
	if path := strings.TrimSpace(d.props["plugin.path"]); path != "" {
		d.report.Settings = append(d.report.Settings, d.examinePath(ctx, path))
	}
	return nil
}

// examinePath says which connectors are on plugin.path.
func (d *doctor) examinePath(ctx context.Context, path string) finding {
	d.Registry.Await(ctx)
	if ctx.Err() != nil {
		return finding{levelNotChecked, "plugin.path", path + " could not be read in time", ""}
	}
	var classes []string
	for _, p := range d.Registry.All() {
		if p.Location != "" && (p.Kind == connectors.SourceKind || p.Kind == connectors.SinkKind) {
			classes = append(classes, p.Class+" "+p.Version)
		}
	}
	if classes == nil {
		return finding{levelNote, "plugin.path", "there are no connectors in " + path + " that Troupe doesn't have itself", ""}
	}
	return finding{levelOK, "plugin.path", path + " has " + strings.Join(classes, ", "), ""}
}

// internalTopics are the topics of the worker by their setting; the last is ours.
func (d *doctor) internalTopics() []store.Topic {
	v := d.settings.Values
	return []store.Topic{
		store.ConfigTopic(v.String("config.storage.topic"), -1, nil),
		store.OffsetTopic(v.String("offset.storage.topic"), -1, -1, nil),
		store.StatusTopic(v.String("status.storage.topic"), -1, -1, nil),
		store.AssignmentTopic(cmp.Or(d.props["assignment.storage.topic"], d.report.Group+"-assignments"), -1, nil),
	}
}

// examineCluster looks at the group and the internal topics, and returns the names of
// the config and the offset topic, empty if they are not there.
func (d *doctor) examineCluster(ctx context.Context) (names [2]string, err error) {
	first, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	topics := d.internalTopics()
	ask := []string{"__consumer_offsets", "__transaction_state"}
	for _, t := range topics {
		ask = append(ask, t.Name)
	}
	found, err := d.topics(first, ask)
	if err != nil {
		return names, err
	}
	for i, t := range topics {
		if d.examineTopic(ctx, t, found[t.Name]) && i < len(names) {
			names[i] = t.Name
		}
	}
	// To look for a coordinator creates the topic that it keeps its state in, where
	// there is none yet.
	if found["__consumer_offsets"].err == nil || names[0] != "" {
		d.examineGroup(ctx)
	} else {
		d.report.Members = append(d.report.Members, finding{levelOK, "group " + d.report.Group, "nobody is in it: no group has ever been on this Kafka cluster", ""})
	}
	d.examineTransactions(ctx, found["__transaction_state"].err)
	return names, nil
}

// topicSeen is what a broker says of a topic.
type topicSeen struct {
	err                  error
	partitions, replicas int
	operations           []kadm.ACLOperation // nil: not told
}

// topics describes topics without creating any, and with what is allowed on each.
func (d *doctor) topics(ctx context.Context, names []string) (map[string]topicSeen, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation, req.IncludeTopicAuthorizedOperations = false, true
	out := make(map[string]topicSeen, len(names))
	for _, name := range names {
		out[name] = topicSeen{err: kerr.UnknownTopicOrPartition}
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = kmsg.StringPtr(name)
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, d.kafka)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		if t.Topic == nil {
			continue
		}
		seen := topicSeen{err: kerr.ErrorForCode(t.ErrorCode), partitions: len(t.Partitions), operations: kadm.DecodeACLOperations(t.AuthorizedOperations)}
		if len(t.Partitions) > 0 {
			seen.replicas = len(t.Partitions[0].Replicas)
		}
		out[*t.Topic] = seen
	}
	return out, nil
}

// topicSettings asks for a topic's settings; there are none if they may not be known.
func (d *doctor) topicSettings(ctx context.Context, topic string) map[string]string {
	out := make(map[string]string)
	configs, err := d.adm.DescribeTopicConfigs(ctx, topic)
	if err != nil {
		return out
	}
	rc, err := configs.On(topic, nil)
	if err != nil || rc.Err != nil {
		return out
	}
	for _, c := range rc.Configs {
		out[c.Key] = c.MaybeValue()
	}
	return out
}

// examineTopic reports on one internal topic and on what the worker may do with it.
// It returns false when the topic is not there or cannot be read.
func (d *doctor) examineTopic(ctx context.Context, t store.Topic, seen topicSeen) bool {
	about := t.Setting + " " + t.Name
	add := func(l level, text, do string) {
		d.report.Topics = append(d.report.Topics, finding{l, about, text, do})
	}
	switch {
	case errors.Is(seen.err, kerr.UnknownTopicOrPartition) && !d.settings.Values.Bool("internal.topics.automatic.creation.enable"):
		add(levelProblem, "it does not exist, and internal.topics.automatic.creation.enable=false keeps the worker from creating it", "troupe internal-topics create --worker-config worker.properties")
		return false
	case errors.Is(seen.err, kerr.UnknownTopicOrPartition):
		if t.Setting == "assignment.storage.topic" {
			add(levelNote, "it does not exist, since only Troupe has one; Troupe creates it", "")
		} else {
			add(levelNote, "it does not exist; Troupe creates it, empty", "if Kafka Connect has run here, the name is not the one that it used")
		}
		d.access(levelNotChecked, "topic "+t.Name, "whether it may be created can only be seen by creating it", acl("--operation Create --operation Read --operation Write --topic "+t.Name))
		return false
	case seen.err != nil:
		add(levelProblem, "it cannot be looked at: "+seen.err.Error(), acl("--operation Read --operation Write --operation DescribeConfigs --topic "+t.Name))
		return false
	}
	settings := d.topicSettings(ctx, t.Name)
	n, policy := seen.partitions, settings["cleanup.policy"]
	if err := t.Fit(n, policy); err != nil {
		do := "kafka-configs --alter --entity-type topics --entity-name " + t.Name + " --add-config cleanup.policy=compact"
		if t.Single && n > 1 {
			do = "copy it to a compacted topic of one partition and name that one"
		}
		add(levelProblem, err.Error(), do)
	} else {
		text := fmt.Sprintf("%s, %s, cleanup.policy=%s", errtext.Count(n, "partition"),
			errtext.Count(seen.replicas, "replica"), policy)
		if policy == "" {
			text = strings.TrimSuffix(text, "cleanup.policy=") + "its cleanup policy may not be read and is taken to be compact"
		}
		add(levelOK, text, "")
	}
	if t.Setting == "offset.storage.topic" && store.CompactsLate(settings) {
		add(levelNote, "Kafka compacts it late (segment.ms="+settings["segment.ms"]+"). Troupe stores source offsets every second, and each start reads what is not compacted", store.ShrinkSegments(t.Name))
	}
	return d.allowed("topic "+t.Name, seen.operations, "--topic "+t.Name, kmsg.ACLOperationRead, kmsg.ACLOperationWrite)
}

func (d *doctor) access(l level, about, text, do string) {
	d.report.Access = append(d.report.Access, finding{l, about, text, do})
}

// acl is the command that gives the worker's principal what it lacks.
func acl(what string) string {
	return "kafka-acls --add --allow-principal User:<the worker's> " + what
}

// allowed compares what the broker says is allowed (KIP-430) with what is needed. It
// returns false when the first of them is not.
func (d *doctor) allowed(about string, have []kadm.ACLOperation, resource string, need ...kadm.ACLOperation) bool {
	if len(have) == 0 {
		d.access(levelNotChecked, about, "the broker does not say what is allowed", "")
		return true
	}
	var lacks []string
	for _, op := range need {
		if !slices.Contains(have, op) {
			lacks = append(lacks, op.String())
		}
	}
	if len(lacks) == 0 {
		var texts []string
		for _, op := range need {
			texts = append(texts, op.String())
		}
		d.access(levelOK, about, strings.Join(texts, " and ")+" allowed", "")
		return true
	}
	d.access(levelProblem, about, strings.Join(lacks, " and ")+" not allowed", acl("--operation "+strings.Join(lacks, " --operation ")+" "+resource))
	return !slices.Contains(lacks, need[0].String())
}

func describeGroup(ctx context.Context, adm *kadm.Client, group string) (kadm.DescribedGroups, error) {
	return kafkaprops.RetryLookup(ctx, func() (kadm.DescribedGroups, error) { return adm.DescribeGroups(ctx, group) })
}

// examineGroup looks who is in the workers' group.
func (d *doctor) examineGroup(ctx context.Context) {
	about := "group " + d.report.Group
	add := func(l level, text, do string) {
		d.report.Members = append(d.report.Members, finding{l, about, text, do})
	}
	groups, err := describeGroup(ctx, d.adm, d.report.Group)
	var se *kadm.ShardErrors
	if errors.As(err, &se) && len(se.Errs) > 0 {
		err = se.Errs[0].Err
	}
	g := groups[d.report.Group]
	if err == nil {
		err = g.Err
	}
	switch {
	case errors.Is(err, kerr.GroupIDNotFound), err == nil && len(g.Members) == 0:
		add(levelOK, "nobody is in it", "")
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		add(levelNotChecked, "this principal may not look into it", "see that no worker of Kafka Connect runs before you start Troupe")
		d.access(levelProblem, about, "not even DESCRIBE is allowed", acl("--operation Read --group "+d.report.Group))
		return
	case err != nil:
		add(levelNotChecked, err.Error(), "see that no worker of Kafka Connect runs before you start Troupe")
		return
	case g.ProtocolType != "connect":
		add(levelProblem, fmt.Sprintf("it is used by %d clients of another kind (protocol type %s)", len(g.Members), g.ProtocolType), "end them, or give the workers another group.id")
	default:
		for _, m := range g.Members {
			what := "a worker of Kafka Connect"
			who := m.ClientID + " at " + m.ClientHost
			do := "stop it before you start Troupe, which refuses to share the group with it"
			if strings.HasPrefix(g.Protocol, "troupe") {
				what, do = "a node of Troupe", ""
				if m.InstanceID != nil {
					who = *m.InstanceID + ", " + who
				}
			} else if c, ok := m.Join.AsConnect(); ok && c.URL != "" {
				who = c.URL + ", " + who
			}
			l := levelFirst
			if do == "" {
				l = levelNote
			}
			add(l, fmt.Sprintf("%s is in it: %s, protocol %s", what, who, g.Protocol), do)
		}
	}
	if err != nil || len(g.AuthorizedOperations) == 0 {
		d.access(levelNotChecked, about, "the broker does not say what is allowed on a group that has no members", acl("--operation Read --group "+d.report.Group)+", if it lacks")
		return
	}
	d.allowed(about, g.AuthorizedOperations, "--group "+d.report.Group, kmsg.ACLOperationRead)
}

// examineTransactions asks about the transactional id of the cluster's leader.
func (d *doctor) examineTransactions(ctx context.Context, state error) {
	id := "connect-cluster-" + d.report.Group
	if t := txsupport.Explain(ctx, d.kafka); t != nil {
		d.access(levelProblem, "transactions", t.Text+". The leader of a cluster writes in transactions", t.Do)
		return
	}
	about, grant := "transactional id "+id, acl("--operation Write --operation Describe --transactional-id "+id)
	if state != nil {
		d.access(levelNotChecked, about, "the topic __transaction_state is not there or not shown, and to ask creates it where it is not", grant+", if it lacks")
		return
	}
	got, err := kafkaprops.RetryLookup(ctx, func() (kadm.DescribedTransactions, error) {
		return d.adm.DescribeTransactions(ctx, id)
	})
	var se *kadm.ShardErrors
	var ae *kadm.AuthError
	switch {
	case errors.As(err, &se) && len(se.Errs) > 0:
		err = se.Errs[0].Err
	case errors.As(err, &ae):
		err = ae.Err
	}
	if err == nil {
		err = got[id].Err
	}
	switch {
	case err == nil || errors.Is(err, kerr.TransactionalIDNotFound):
		d.access(levelNotChecked, about, "DESCRIBE is allowed; whether WRITE is can only be seen by writing", grant+", if it lacks")
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		d.access(levelProblem, about, "not even DESCRIBE is allowed", grant)
	default:
		d.access(levelNotChecked, about, err.Error(), "")
	}
}
