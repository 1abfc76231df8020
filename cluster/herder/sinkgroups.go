package herder

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/kafkajob"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// KafkaGroups implements [SinkGroups] on Kafka. Each call uses a new admin client with the connector's settings.
type KafkaGroups struct {
	Worker map[string]string // the worker's properties
	Log    *slog.Logger
}

var _ SinkGroups = (*KafkaGroups)(nil)

// client makes the admin client of a connector.
func (g *KafkaGroups) client(name string, config map[string]string) (*kgo.Client, error) {
	id := "connector-worker-adminclient-" + name
	cl, err := kafkajob.Open(kafkaprops.Admin, kafkaprops.AdminProps(g.Worker, config, id),
		kafkaprops.Env{Logger: g.Log, ClientID: id})
	if err != nil {
		return nil, fmt.Errorf("configuring the admin client of connector %s: %w", name, err)
	}
	return cl, nil
}

// with calls f with an admin client and the connector's group.
func (g *KafkaGroups) with(name string, config map[string]string, f func(adm *kadm.Client, group string) error) error {
	cl, err := g.client(name, config)
	if err != nil {
		return err
	}
	defer cl.Close()
	group := kafkaprops.ConsumerProps(g.Worker, config, name, "")["group.id"]
	return f(kadm.NewClient(cl), group)
}

// Offsets implements [SinkGroups].
func (g *KafkaGroups) Offsets(ctx context.Context, name string,
	config map[string]string) (out []store.GroupOffset, err error) {
	err = g.with(name, config, func(adm *kadm.Client, group string) (err error) {
		out, err = store.ListGroupOffsets(ctx, adm, group)
		return err
	})
	return out, err
}

// Alter implements [SinkGroups].
func (g *KafkaGroups) Alter(ctx context.Context, name string, config map[string]string,
	offsets map[connectors.TopicPartition]*int64) error {
	set := make(map[connectors.TopicPartition]int64)
	var remove []connectors.TopicPartition
	for tp, off := range offsets {
		if off == nil {
			remove = append(remove, tp)
		} else {
			set[tp] = *off
		}
	}
	return g.with(name, config, func(adm *kadm.Client, group string) error {
		if err := store.AlterGroupOffsets(ctx, adm, group, set); err != nil {
			return err
		}
		return store.DeleteGroupOffsets(ctx, adm, group, remove)
	})
}

// Reset implements [SinkGroups].
func (g *KafkaGroups) Reset(ctx context.Context, name string, config map[string]string) error {
	return g.with(name, config, func(adm *kadm.Client, group string) error { return store.ResetGroup(ctx, adm, group) })
}

// Fence takes over transactional ids. Their holders can no longer write, and their open transactions are aborted.
func (g *KafkaGroups) Fence(ctx context.Context, name string, config map[string]string, ids []string) error {
	cl, err := g.client(name, config)
	if err != nil {
		return err
	}
	defer cl.Close()
	all, ctx := errgroup.WithContext(ctx)
	for _, id := range ids {
		all.Go(func() error { return store.TakeID(ctx, cl, id) })
	}
	return all.Wait()
}

// Evict removes a static member from a sink's consumer group. It is not an error if the member is not there.
func (g *KafkaGroups) Evict(ctx context.Context, name string, config map[string]string, instance string) error {
	return g.with(name, config, func(adm *kadm.Client, group string) error {
		res, err := adm.LeaveGroup(ctx, kadm.LeaveGroup(group).InstanceIDs(instance).Reason("the task has ended"))
		if err != nil {
			return err
		}
		if err := res.Error(); err != nil && !errors.Is(err, kerr.UnknownMemberID) && !errors.Is(err, kerr.GroupIDNotFound) {
			return err
		}
		return nil
	})
}
