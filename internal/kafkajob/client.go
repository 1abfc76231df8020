package kafkajob

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/internal/kafkaprops"
)

// Open creates a client from its effective properties, without connecting. The caller closes it. Every error is one
// of the configuration.
func Open(kind kafkaprops.Kind, props map[string]string, env kafkaprops.Env) (*kgo.Client, error) {
	res, err := kafkaprops.Options(kind, props, env)
	if err != nil {
		return nil, err
	}
	return kgo.NewClient(res.Opts...)
}

// Topic describes a topic to create.
type Topic struct {
	Name       string
	Partitions int32 // -1 for the broker's default
	Replicas   int16 // -1 for the broker's default
	Configs    map[string]*string
}

// Create creates the topic. An existing topic is no error, and stays unchanged. A refusal wraps a [*kerr.Error] and
// includes the broker's message.
func (t Topic) Create(ctx context.Context, client *kgo.Client) error {
	resp, err := kadm.NewClient(client).CreateTopic(ctx, t.Partitions, t.Replicas, t.Configs, t.Name)
	switch {
	case errors.Is(err, kerr.TopicAlreadyExists):
		return nil
	case err != nil && resp.ErrMessage != "":
		return fmt.Errorf("%w (%s)", err, resp.ErrMessage)
	}
	return err
}

// Ensure creates the topic unless it is listed, so an existing topic needs no right to create it.
func (t Topic) Ensure(ctx context.Context, client *kgo.Client) error {
	listed, err := kadm.NewClient(client).ListTopics(ctx, t.Name)
	if err != nil {
		return err
	}
	if found, ok := listed[t.Name]; ok && found.Err == nil {
		return nil
	}
	return t.Create(ctx, client)
}
