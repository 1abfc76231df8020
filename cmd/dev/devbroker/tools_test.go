package devbroker

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

// toolUses are command lines in the order of their execution, each with a part of its output. White space is folded.
// The topic t has two records. The group "idle" has no members, and "live" has one.
var toolUses = []struct{ command, want string }{
	{"kafka-consumer-groups --list", "idle"},
	{"kafka-consumer-groups --list --state stable --type classic", "TYPE STATE live Classic Stable"},
	{"kafka-consumer-groups --describe --all-groups", "idle t 0 1 2 1 - - -"},
	{"kafka-consumer-groups --describe --group live --members --verbose", "reader 1 - t:0"},
	{"kafka-consumer-groups --describe --group live --state", "Stable 1"},
	{"kafka-consumer-groups --reset-offsets --group live --topic t --to-earliest --execute", "state is Stable"},
	{"kafka-consumer-groups --reset-offsets --group idle --all-topics --shift-by -1 --execute", "idle t 0 0"},
	{"kafka-consumer-groups --describe --group idle", "idle t 0 0 2 2"},
	{"kafka-consumer-groups --reset-offsets --group new --topic t --to-latest --execute", "new t 0 2"},
	{"kafka-consumer-groups --delete-offsets --group live --topic t", "GroupSubscribedToTopicException"},
	{"kafka-consumer-groups --delete-offsets --group idle --topic t", "t 0 Successful"},
	{"kafka-consumer-groups --delete --group live", "GroupNotEmptyException"},
	{"kafka-consumer-groups --delete --group new", "('new') was successful"},
	{"kafka-consumer-groups --describe --group new", "GroupIdNotFoundException"},

	{"kafka-topics --create --topic a --partitions 2 --config cleanup.policy=compact", "Created topic a."},
	{"kafka-topics --list", "a t"},
	{"kafka-topics --alter --topic a --partitions 3", ""},
	{"kafka-topics --alter --topic a --partitions 2", "can only be increased"},
	{"kafka-topics --describe --topic a", "PartitionCount: 3 ReplicationFactor: 1 Configs: cleanup.policy=compact"},

	{"kafka-configs --alter --topic a --add-config retention.ms=9000000,cleanup.policy=[compact,delete]", "Completed"},
	{"kafka-configs --alter --topic a --add-config retention.ms=7d", "Invalid value 7d for configuration retention.ms"},
	{"kafka-configs --describe --topic a", "retention.ms=9000000"},
	{"kafka-configs --alter --topic a --delete-config retention.ms", "Completed"},
	{"kafka-configs --alter --broker-defaults --add-config log.retention.ms=8000000", "Completed"},
	{"kafka-configs --describe --broker-defaults", "log.retention.ms=8000000"},
	{"kafka-configs --describe --topic a --all", " retention.ms=8000000"},
	{"kafka-configs --alter --broker 0 --add-config message.max.bytes=2000000", "Completed"},
	{"kafka-configs --describe --entity-type brokers", "message.max.bytes=2000000"},

	{"kafka-topics --delete --topic a", ""},
	{"kafka-topics --describe --topic a", "does not exist"},
}

// TestKafkaTools runs the common uses of Kafka's own command-line tools.
func TestKafkaTools(t *testing.T) {
	kafkatest.Require(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	tools, err := kafkatest.FetchTools(ctx)
	kafkatest.Check(t, err)
	addr := start(t, Options{Ephemeral: true}).Addr()
	withGroups(t, addr, "idle")
	produce(t, client(t, addr), "t", "two")
	consume(t, addr, "t", 2, kgo.ConsumerGroup("live"), kgo.ClientID("reader"))

	var input strings.Builder
	for _, use := range toolUses {
		input.WriteString(use.command + "\n")
	}
	cmd := exec.CommandContext(ctx, tools.Java, "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-cp", tools.ClassPath(), "testdata/KafkaTools.java", addr)
	cmd.Stdin = strings.NewReader(input.String())
	out, err := cmd.CombinedOutput()
	outputs := strings.Split(string(out), "end of command")
	if err != nil || len(outputs) != len(toolUses)+1 {
		t.Fatalf("%v\n%s", err, out)
	}
	for i, use := range toolUses {
		got := strings.Join(strings.Fields(outputs[i]), " ")
		if !strings.Contains(got, use.want) || use.want == "" && got != "" {
			t.Errorf("%s printed %s\nwant %q", use.command, outputs[i], use.want)
		}
	}
}
