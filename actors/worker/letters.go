package worker

import (
	"context"
	"maps"
	"strings"

	"github.com/troupeio/troupe/actors/deadletter"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/topiclimit"
)

// OpenQueue opens a connector's dead letter queue, which the caller closes. config is the connector's, resolved. It
// is safe to call from any goroutine.
func (w *Worker) OpenQueue(ctx context.Context, name string, config map[string]string) (*deadletter.Queue, error) {
	topic := commonconfig.Parse(config).DeadLetters.Topic
	if err := topiclimit.Of(config).Check(topic); err != nil {
		return nil, err
	}
	env := kafkaprops.Env{Logger: w.Log, ClientID: "connector-letters-consumer-" + name}
	cl, err := kafkajob.Open(kafkaprops.Consumer, letterProps(w.Props, config, name), env)
	if err != nil {
		return nil, configurationError("configuring the consumer of the dead letter queue", err)
	}
	return deadletter.OpenQueue(ctx, cl, topic)
}

// letterProps are the properties of a consumer that reads a dead letter queue: where the
// connector's producer writes it.
func letterProps(worker, config map[string]string, name string) map[string]string {
	props := kafkaprops.ConsumerProps(worker, config, name, "")
	for _, key := range []string{"group.id", "group.instance.id", "isolation.level"} {
		delete(props, key)
	}
	way := func(key string) bool {
		return key == "bootstrap.servers" || strings.HasPrefix(key, "security.") || strings.HasPrefix(key, "sasl.") || strings.HasPrefix(key, "ssl.")
	}
	maps.DeleteFunc(props, func(key, _ string) bool { return way(key) })
	for key, value := range kafkaprops.ProducerProps(worker, config, "") {
		if way(key) {
			props[key] = value
		}
	}
	return props
}
