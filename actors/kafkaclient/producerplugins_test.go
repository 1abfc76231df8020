package kafkaclient

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/internal/clientplugin"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// redirector is an interceptor that sends a record to the topic in its value.
type redirector struct{ clientplugin.Plugins }

func (redirector) Stop(context.Context) error { return nil }

func (redirector) Acknowledge(context.Context, []clientplugin.Result) error { return nil }

func (redirector) Send(_ context.Context, records []clientplugin.Record) error {
	records[0].Topic = string(records[0].Value)
	return nil
}

func TestRedirectedRecordsAreChecked(t *testing.T) {
	p := NewProducerPlugins(redirector{}, kafkaprops.PluginClasses{Interceptors: []string{"Redirector"}}, time.Second)
	defer func() { _ = p.Stop(t.Context()) }()
	p.CheckTopic = topiclimit.Limit{Patterns: []string{"orders.*"}}.Check
	for topic, allowed := range map[string]bool{"orders.b": true, "payroll": false} {
		err := p.Prepare(t.Context(), nil, []*kgo.Record{{Topic: "orders.a", Value: []byte(topic)}}, nil)
		if (err == nil) != allowed {
			t.Errorf("redirected to %s: %v", topic, err)
		}
	}
}
