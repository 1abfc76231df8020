package kafkaprops

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/internal/testrig/strictbroker"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// hangsUp answers a client's greetings like any listener, and nothing else.
func hangsUp(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = c.Close()
		}
	}()
	return l.Addr().String()
}

// TestContact: a broker that can't be talked to is logged once, with its address, the cause
// and the setting, however often the client tries; and it is forgotten once it answers.
func TestContact(t *testing.T) {
	t.Parallel()
	ports, err := tcptest.FreePorts(1)
	if err != nil {
		t.Fatal(err)
	}
	nobody := fmt.Sprintf("127.0.0.1:%d", ports[0])
	worker := map[string]string{"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": "secret"}
	for _, tt := range []struct {
		name, addr string
		worker     map[string]string
		want       string
	}{
		{"nobody listens", nobody, nil, "Kafka does not answer at " + nobody + " (bootstrap.servers): connection refused"},
		{"hangs up", hangsUp(t), nil, "hangs up at the first request. The listener probably wants another security.protocol than PLAINTEXT: see consumer.security.protocol or the connector's consumer.override.security.protocol"},
		{"hangs up, and the worker has a login", hangsUp(t), worker, "Set consumer.security.protocol, consumer.sasl.jaas.config, consumer.sasl.mechanism"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			var log text
			own := map[string]string{"bootstrap.servers": tt.addr}
			for k, v := range tt.worker {
				own[k] = v
			}
			props := ConsumerProps(own, nil, "c", "id")
			res, err := Options(Consumer, props, Env{Logger: slog.New(slog.NewTextHandler(&log, nil)), Lacks: Lacks(Consumer, own, props)})
			if err != nil {
				t.Fatal(err)
			}
			cl, err := kgo.NewClient(append(res.Opts, kgo.ConsumeTopics("t"))...)
			if err != nil {
				t.Fatal(err)
			}
			defer cl.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for res.Contact.Trouble(2*time.Second) == "" && ctx.Err() == nil {
				_ = cl.Ping(ctx)
				time.Sleep(50 * time.Millisecond)
			}
			if got := res.Contact.Trouble(time.Second); !strings.Contains(got, tt.want) || !strings.Contains(got, tt.addr) {
				t.Errorf("trouble: %s; want %s", got, tt.want)
			}
			if n := strings.Count(log.String(), "\n"); n != 1 || !strings.Contains(log.String(), tt.want) || strings.Contains(log.String(), "secret") {
				t.Errorf("%d lines: %s", n, log.String())
			}
			if got := res.Contact.Trouble(time.Hour); got != "" {
				t.Errorf("for an hour: %s", got)
			}
		})
	}
	t.Run("answers", func(t *testing.T) {
		b := strictbroker.Start(t, strictbroker.Limits{}, kfake.SeedTopics(1, "t"))
		var log text
		res, err := Options(Admin, map[string]string{"bootstrap.servers": nobody + "," + b.Addr}, Env{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		cl, err := kgo.NewClient(res.Opts...)
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		for range 5 {
			if err := cl.Ping(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if got := res.Contact.Trouble(0); got != "" && !strings.Contains(got, nobody) {
			t.Errorf("a broker that answers: %s", got)
		}
	})
}

// TestLacks: the settings that the worker has for itself are named with the client's prefix
// when its clients would need them for the same brokers.
func TestLacks(t *testing.T) {
	login := map[string]string{"bootstrap.servers": "k:9092", "security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "ssl.truststore.location": "/t", "group.id": "g"}
	with := func(k, v string) map[string]string {
		out := map[string]string{k: v}
		for name, value := range login {
			if name != k {
				out[name] = value
			}
		}
		return out
	}
	for _, tt := range []struct {
		name      string
		worker    map[string]string
		connector map[string]string
		want      []string
	}{
		{"none of them", login, nil, []string{"producer.security.protocol", "producer.sasl.mechanism", "producer.ssl.truststore.location"}},
		{"no login", map[string]string{"bootstrap.servers": "k:9092"}, nil, nil},
		{"with the prefix", with("producer.security.protocol", "SASL_SSL"), nil, nil},
		{"by the connector", login, map[string]string{"producer.override.security.protocol": "PLAINTEXT"}, nil},
		{"for other brokers", with("producer.bootstrap.servers", "other:9092"), nil, nil},
		{"TLS for REST alone", with("security.protocol", "SASL_PLAINTEXT"), nil, []string{"producer.security.protocol", "producer.sasl.mechanism"}},
	} {
		if got := Lacks(Producer, tt.worker, ProducerProps(tt.worker, tt.connector, "p")); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}

// text is written and read by several goroutines.
type text struct {
	mu sync.Mutex
	b  strings.Builder
}

func (x *text) Write(p []byte) (int, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.b.Write(p)
}

func (x *text) String() string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.b.String()
}
