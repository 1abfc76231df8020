package devbroker

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

// withGroups creates the topic "t" with one record, and groups without members that have committed it.
func withGroups(t *testing.T, addr string, groups ...string) *kadm.Client {
	t.Helper()
	cl := client(t, addr)
	produce(t, cl, "t", "one")
	admin := kadm.NewClient(cl)
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, 1, -1)
	for _, group := range groups {
		kafkatest.Check(t, admin.CommitAllOffsets(t.Context(), group, offsets))
	}
	return admin
}

func TestListGroupsIgnoresLetterCase(t *testing.T) {
	b := start(t, Options{Ephemeral: true})
	withGroups(t, b.Addr(), "g")
	cl := client(t, b.Addr())
	for name, c := range map[string]struct {
		types, states []string
		want          int
	}{
		"Java's types":  {types: []string{"Classic", "Consumer"}, want: 1},
		"another type":  {types: []string{"Consumer"}},
		"state":         {states: []string{"EMPTY"}, want: 1},
		"another state": {states: []string{"stable"}},
	} {
		req := kmsg.ListGroupsRequest{TypesFilter: c.types, StatesFilter: c.states}
		resp, err := req.RequestWith(t.Context(), cl)
		if err != nil || len(resp.Groups) != c.want {
			t.Errorf("%s: got %+v (%v), want %d groups", name, resp, err, c.want)
		}
	}
}

func TestDeletedGroupHasNoOffsetsAfterKill(t *testing.T) {
	dir := t.TempDir()
	p := startChild(t, dir)
	_, err := withGroups(t, p.addr, "deleted", "kept").DeleteGroup(t.Context(), "deleted")
	kafkatest.Check(t, err)
	p.kill()
	admin := kadm.NewClient(client(t, start(t, Options{Dir: dir}).Addr()))
	for group, want := range map[string]bool{"deleted": false, "kept": true} {
		offsets, err := admin.FetchOffsets(t.Context(), group)
		if _, got := offsets.Lookup("t", 0); got != want {
			t.Errorf("%s has the offsets %v (%v)", group, offsets, err)
		}
	}
}

func TestEmptyListsAreNoErrors(t *testing.T) {
	cl := client(t, start(t, Options{Ephemeral: true}).Addr())
	if offsets, err := kadm.NewClient(cl).FetchOffsets(t.Context(), "unknown"); err != nil || len(offsets) > 0 {
		t.Errorf("the offsets of an unknown group: %v, %v", offsets, err)
	}
	quotas, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(t.Context(), cl)
	if err != nil || quotas.Entries == nil {
		t.Errorf("the quotas: %+v, %v", quotas, err)
	}
}

func TestFewerPartitions(t *testing.T) {
	admin := kadm.NewClient(client(t, start(t, Options{Ephemeral: true}).Addr()))
	_, err := admin.CreateTopic(t.Context(), 3, 1, nil, "t")
	kafkatest.Check(t, err)
	resp, err := admin.UpdatePartitions(t.Context(), 2, "t")
	if err != nil || !errors.Is(resp["t"].Err, kerr.InvalidPartitions) ||
		!strings.Contains(resp["t"].ErrMessage, "can only be increased") {
		t.Errorf("got %+v (%v)", resp, err)
	}
}

// describe returns the value and source of a configuration, or "".
func describe(t *testing.T, addr string, kind kmsg.ConfigResourceType, resource, name string) string {
	t.Helper()
	req := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kind, ResourceName: resource, ConfigNames: []string{name}}}}
	resp, err := req.RequestWith(t.Context(), client(t, addr))
	kafkatest.Check(t, err)
	var found []string
	for _, c := range resp.Resources[0].Configs {
		found = append(found, *c.Value+" "+c.Source.String())
	}
	return strings.Join(found, ", ")
}

func TestTopicConfigsAreChecked(t *testing.T) {
	addr := start(t, Options{Ephemeral: true}).Addr()
	admin := withGroups(t, addr)
	for _, c := range []struct{ name, value, want string }{
		{"retention.ms", "7d", "604800000 DEFAULT_CONFIG"},
		{"retention.ms", "-5", "604800000 DEFAULT_CONFIG"},
		{"retension.ms", "1000", ""},
		{"cleanup.policy", "compacted", "delete DEFAULT_CONFIG"},
		{"retention.ms", " 9000000 ", "9000000 DYNAMIC_TOPIC_CONFIG"},
		{"cleanup.policy", "compact,delete", "compact,delete DYNAMIC_TOPIC_CONFIG"},
	} {
		resp, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: c.name, Value: &c.value}}, "t")
		kafkatest.Check(t, err)
		refused := errors.Is(resp[0].Err, kerr.InvalidConfig) && strings.Contains(resp[0].ErrMessage, c.name)
		got := describe(t, addr, kmsg.ConfigResourceTypeTopic, "t", c.name)
		if got != c.want || refused == strings.Contains(c.want, "DYNAMIC") {
			t.Errorf("%s=%s: got %+v and %q, want %q", c.name, c.value, resp, got, c.want)
		}
	}
}

func TestNewTopicWithInvalidConfig(t *testing.T) {
	cl := client(t, start(t, Options{Ephemeral: true}).Addr())
	req := kmsg.NewPtrCreateTopicsRequest()
	for topic, retention := range map[string]string{"invalid": "7d", "valid": "9000000"} {
		req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{Topic: topic,
			NumPartitions: 1, ReplicationFactor: 1,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: &retention}}})
	}
	resp, err := req.RequestWith(t.Context(), cl)
	kafkatest.Check(t, err)
	if len(resp.Topics) != 2 || resp.Topics[0].ErrorCode != 0 || resp.Topics[1].ErrorCode != kerr.InvalidConfig.Code {
		t.Errorf("got %+v", resp.Topics)
	}
	topics, err := kadm.NewClient(cl).ListTopics(t.Context())
	if err != nil || !slices.Equal(topics.Names(), []string{"valid"}) {
		t.Errorf("the topics are %q (%v)", topics.Names(), err)
	}
}

func TestBrokerConfigsAreDefaults(t *testing.T) {
	addr := start(t, Options{Ephemeral: true}).Addr()
	admin := withGroups(t, addr)
	_, err := admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"retention.ms": kmsg.StringPtr("8000000")}, "own")
	kafkatest.Check(t, err)
	for value, want := range map[string]error{"9000000": nil, "7d": kerr.InvalidConfig} {
		change := []kadm.AlterConfig{{Name: "log.retention.ms", Value: &value}}
		resp, err := admin.AlterBrokerConfigs(t.Context(), change)
		if err != nil || !errors.Is(resp[0].Err, want) {
			t.Errorf("%s: got %+v (%v), want %v", value, resp, err, want)
		}
	}
	for _, c := range []struct {
		kind                 kmsg.ConfigResourceType
		resource, name, want string
	}{
		{kmsg.ConfigResourceTypeBroker, "", "log.retention.ms", "9000000 DYNAMIC_DEFAULT_BROKER_CONFIG"},
		{kmsg.ConfigResourceTypeTopic, "t", "retention.ms", "9000000 DYNAMIC_BROKER_CONFIG"},
		{kmsg.ConfigResourceTypeTopic, "own", "retention.ms", "8000000 DYNAMIC_TOPIC_CONFIG"},
	} {
		if got := describe(t, addr, c.kind, c.resource, c.name); got != c.want {
			t.Errorf("%s of %q is %q, want %q", c.name, c.resource, got, c.want)
		}
	}
}
