package worker

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/actors/stats"
	"github.com/troupeio/troupe/internal/finding"
)

func TestRestoreReportsWithheldSettings(t *testing.T) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	broker.ControlKey(kmsg.DescribeConfigs.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		response := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
		response.Resources = []kmsg.DescribeConfigsResponseResource{{ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		return response, nil, true
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	target := restoreTarget{creator: topicCreator{log: slog.New(slog.DiscardHandler)}, client: client,
		metrics: new(stats.Metrics)}
	target.metrics.Published.Store(new(stats.Published))
	for _, want := range []int{1, 0} { // only the first request is denied
		_, err := target.configs(t.Context(), "t")
		risks := target.metrics.Published.Load().Risks.List()
		if err != nil || len(risks) != want || want > 0 && risks[0].Code != finding.RestoreUnchecked {
			t.Fatalf("got %v and %v, want %d risks", risks, err, want)
		}
	}
}
