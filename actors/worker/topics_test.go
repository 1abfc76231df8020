package worker

import (
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/actors/kafkaclient"
	"github.com/troupeio/troupe/connectors"
)

// TestTopicCreationFails: what keeps a task from creating its topic decides whether it is
// tried again.
func TestTopicCreationFails(t *testing.T) {
	gone, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	gone.Close()
	for _, tt := range []struct {
		name   string
		answer *kerr.Error // of the broker; nil: there is none
		want   connectors.Class
		passes bool
	}{
		{name: "no broker", want: connectors.Transient},
		{name: "a quota", answer: kerr.ThrottlingQuotaExceeded, want: connectors.Transient},
		{name: "a policy", answer: kerr.PolicyViolation, want: connectors.Configuration},
		{name: "too many replicas", answer: kerr.InvalidReplicationFactor, want: connectors.Configuration},
		{name: "an answer that says little", answer: kerr.UnknownServerError, want: connectors.Configuration},
		{name: "no permission: left to the broker", answer: kerr.ClusterAuthorizationFailed, passes: true},
		{name: "made by somebody else", answer: kerr.TopicAlreadyExists, passes: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			addr := gone.Addr().String()
			if tt.answer != nil {
				c, err := kfake.NewCluster(kfake.NumBrokers(1))
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				addr = c.ListenAddrs()[0]
				c.ControlKey(int16(kmsg.CreateTopics), func(r kmsg.Request) (kmsg.Response, error, bool) {
					c.KeepControl()
					resp := r.ResponseKind().(*kmsg.CreateTopicsResponse)
					topic := kmsg.NewCreateTopicsResponseTopic()
					topic.Topic, topic.ErrorCode = "t", tt.answer.Code
					resp.Topics = append(resp.Topics, topic)
					return resp, nil, true
				})
			}
			w := &Worker{Config: Config{Log: slog.New(slog.DiscardHandler), TopicCreation: true, Props: map[string]string{
				"bootstrap.servers": addr, "admin.default.api.timeout.ms": "1000", "admin.request.timeout.ms": "500"}}}
			topics, err := newTopicCreator(w, connectors.TaskID{Connector: "c"}, map[string]string{
				"topic.creation.default.partitions": "1", "topic.creation.default.replication.factor": "1"}, w.Log)
			if err != nil {
				t.Fatal(err)
			}
			err = topics.Ensure(t.Context(), "t")
			if tt.passes != (err == nil) || err != nil && kafkaclient.ClassOf(err) != tt.want {
				t.Errorf("%v is of class %s", err, kafkaclient.ClassOf(err))
			}
		})
	}
}

func TestTopicsAreCreatedTogetherByGroup(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(5, "old"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var requests atomic.Int32
	c.ControlKey(int16(kmsg.CreateTopics), func(kmsg.Request) (kmsg.Response, error, bool) {
		requests.Add(1)
		return nil, nil, false
	})
	w := &Worker{Config: Config{Log: slog.New(slog.DiscardHandler), TopicCreation: true,
		Props: map[string]string{"bootstrap.servers": c.ListenAddrs()[0]}}}
	topics, err := newTopicCreator(w, connectors.TaskID{Connector: "c"}, map[string]string{
		"topic.creation.default.partitions": "1", "topic.creation.default.replication.factor": "1",
		"topic.creation.groups": "wide,bad", "topic.creation.wide.include": "w.*", "topic.creation.wide.partitions": "3",
		"topic.creation.bad.include": "refused", "topic.creation.bad.replication.factor": "9"}, w.Log)
	if err != nil {
		t.Fatal(err)
	}
	if err := topics.Ensure(t.Context(), "a", "w1", "old", "b", "w2"); err != nil || requests.Load() != 2 {
		t.Fatalf("%d requests, want 2: %v", requests.Load(), err)
	}
	for topic, want := range map[string]int{"a": 1, "b": 1, "w1": 3, "w2": 3, "old": 5} {
		if got := len(c.PartitionInfos(topic)); got != want {
			t.Errorf("%s has %d partitions, want %d", topic, got, want)
		}
	}
	if err := topics.Ensure(t.Context(), "c", "refused"); err == nil || !strings.Contains(err.Error(), "refused") {
		t.Errorf("the error does not name the refused topic: %v", err)
	}
}
