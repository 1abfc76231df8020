package sink

import (
	"strings"
	"testing"
)

func TestMissingTopicsSuggestion(t *testing.T) {
	existing := []string{"billing", "orders", "shard-1"}
	for configured, want := range map[string]string{
		"billing,ordres": "billing,orders",
		"billing,Orders": "billing,orders",
		"orders,ordres":  "", // it is consumed already
		"orders,shard-2": "",
		"orders,returns": "",
	} {
		topics := strings.Split(configured, ",")
		text, a := missingTopics(topics, topics[1:], existing)
		if got := a.Cures[0].Settings["topics"]; got != want || strings.Contains(text, "did you mean") != (want != "") {
			t.Errorf("topics=%s: got %q with topics=%q, want %q", configured, text, got, want)
		}
	}
}

func TestUnmatchedPattern(t *testing.T) {
	const hint = " matches no topic; it would have to match the whole name of orders-eu, in the same case"
	for regex, want := range map[string]string{
		"orders-.*": "",
		"orders":    "topics.regex=orders" + hint,
		"ORDERS-.*": "topics.regex=ORDERS-.*" + hint,
		"billing.*": "topics.regex=billing.* matches no topic",
	} {
		if got, _ := unmatchedPattern(regex, []string{"orders-eu"}); got != want {
			t.Errorf("%s: got %q, want %q", regex, got, want)
		}
	}
}
