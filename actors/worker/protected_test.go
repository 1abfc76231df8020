package worker

import (
	"testing"

	"github.com/troupeio/troupe/internal/commonconfig"
)

func protectedBuilder(config map[string]string) *builder {
	w := &Worker{Config: Config{ProtectedTopics: []string{"configs", "audit"}}}
	return &builder{w: w, want: WantedTask{Connector: config}}
}

func TestSourceWritesOnlyToProtectedTopicsThatItNames(t *testing.T) {
	guard := protectedBuilder(map[string]string{"topic": " audit", "topic.prefix": "conf"}).protect(nil)
	for topic, allowed := range map[string]bool{"orders": true, "audit": true, "configs": false} {
		if err := guard.Ensure(t.Context(), topic); (err == nil) != allowed {
			t.Errorf("%s: %v", topic, err)
		}
	}
}

func TestSinkReachesNoProtectedTopicThroughAReference(t *testing.T) {
	for _, tc := range []struct {
		key, raw, resolved string
		allowed            bool
	}{
		{"topics", "configs", "configs", true},
		{"topics", "${env:T}", "orders", true},
		{"topics", "a,${env:T}", "a, configs", false},
		{"topics.regex", ".*", ".*", true},
		{"topics.regex", "${env:T}", "orders.*", true},
		{"topics.regex", "${env:T}", "a.*", false},
	} {
		b := protectedBuilder(map[string]string{tc.key: tc.raw})
		resolved := commonconfig.Parse(map[string]string{tc.key: tc.resolved})
		if err := b.checkSubscription(resolved); (err == nil) != tc.allowed {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}
