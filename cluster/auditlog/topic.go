package auditlog

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/retry"
	"github.com/troupeio/troupe/internal/seldom"
)

const (
	queueLength = 4096
	closeWait   = 5 * time.Second
	// retention applies to a topic that the worker creates. The brokers' default is usually a week.
	retention = 366 * 24 * time.Hour
)

var (
	errQueueFull = errors.New("too many records are waiting for Kafka")
	errClosed    = errors.New("the worker has stopped")
)

// topic produces records to a topic in the background.
type topic struct {
	name     string
	replicas int16
	creates  bool
	client   *kgo.Client
	log      *slog.Logger
	divert   func(setting string, record []byte, err error)
	cancel   context.CancelFunc
	done     chan struct{} // closed when run has returned

	mu     sync.Mutex // serializes sending on queue with closing it
	queue  chan []byte
	closed bool
}

func openTopic(name string, s *workerconfig.Settings, log *slog.Logger,
	divert func(string, []byte, error)) (*topic, error) {
	if err := checkName(name, s); err != nil {
		return nil, fmt.Errorf("Invalid value %s for configuration %s: %w", name, TopicSetting, err)
	}
	opts, err := kafkaprops.InternalOptions(s.Props, "troupe-audit", kafkaprops.Env{Logger: log},
		kgo.RecordPartitioner(kgo.StickyPartitioner()), kgo.MaxBufferedRecords(queueLength))
	if err != nil {
		return nil, fmt.Errorf("configuring the client of %s: %w", TopicSetting, err)
	}
	t := &topic{name: name, replicas: -1, creates: true, log: log, divert: divert,
		done: make(chan struct{}), queue: make(chan []byte, queueLength)}
	if s.Mode == workerconfig.Distributed {
		t.replicas = int16(s.Values.Int("config.storage.replication.factor"))
		t.creates = s.Values.Bool("internal.topics.automatic.creation.enable")
	}
	if t.client, err = kgo.NewClient(opts...); err != nil {
		return nil, fmt.Errorf("creating the client of %s: %w", TopicSetting, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	t.cancel = cancel
	go t.run(ctx)
	return t, nil
}

func checkName(name string, s *workerconfig.Settings) error {
	if !regexp.MustCompile(`^[\w.-]{1,249}$`).MatchString(name) {
		return errors.New("a topic name has at most 249 letters, digits, dots, underscores and hyphens")
	}
	for _, other := range []string{"config", "offset", "status", "assignment"} {
		if setting := other + ".storage.topic"; s.Props[setting] == name {
			return fmt.Errorf("it is also the value of %s", setting)
		}
	}
	if s.Mode == workerconfig.Distributed && s.HistoryTopic() == name {
		return errors.New("it is also the topic of the configuration history")
	}
	return nil
}

func (t *topic) enqueue(record []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		t.divert(TopicSetting, record, errClosed)
		return
	}
	select {
	case t.queue <- record:
	default:
		t.divert(TopicSetting, record, errQueueFull)
	}
}

func (t *topic) run(ctx context.Context) {
	defer close(t.done)
	if t.creates {
		t.create(ctx)
	}
	var pending sync.WaitGroup
	for record := range t.queue {
		pending.Add(1)
		t.client.Produce(ctx, &kgo.Record{Topic: t.name, Value: record}, func(_ *kgo.Record, err error) {
			defer pending.Done()
			if err != nil {
				t.divert(TopicSetting, record, err)
			}
		})
	}
	_ = t.client.Flush(ctx) // closing the client fails the remaining records
	t.client.Close()
	pending.Wait()
}

// create creates the topic unless it exists. It retries while Kafka is unreachable or has too few brokers.
func (t *topic) create(ctx context.Context) {
	backoff := retry.Backoff{Initial: 100 * time.Millisecond, Max: 5 * time.Second}
	wanted := kafkajob.Topic{Name: t.name, Partitions: 1, Replicas: t.replicas, Configs: map[string]*string{
		"cleanup.policy": new("delete"), "retention.ms": new(strconv.FormatInt(retention.Milliseconds(), 10))}}
	for attempt := 0; ; attempt++ {
		err := wanted.Ensure(ctx, t.client)
		if err == nil || ctx.Err() != nil {
			return
		}
		seldom.Log(t.log, slog.LevelWarn, "could not create the topic of "+TopicSetting, "topic", t.name, "err", err)
		refusal, refused := errors.AsType[*kerr.Error](err)
		if refused && !refusal.Retriable && refusal != kerr.InvalidReplicationFactor {
			return // each record now fails, and reaches the worker's log
		}
		if !retry.Sleep(ctx, backoff.Delay(attempt)) {
			return
		}
	}
}

func (t *topic) close() {
	t.mu.Lock()
	if !t.closed {
		t.closed = true
		close(t.queue)
	}
	t.mu.Unlock()
	giveUp := time.AfterFunc(closeWait, t.cancel)
	<-t.done
	giveUp.Stop()
	t.cancel()
}
