package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mirror/internal/flow"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/kafkajob"
)

// properties is the configuration of a topic, by name.
type properties map[string]kmsg.DescribeConfigsResponseResourceConfig

func (p properties) text(name string) string { return *cmp.Or(p[name].Value, new("")) }

// duration returns a property in milliseconds, and reports whether it is a limit.
func (p properties) duration(name string) (time.Duration, bool) {
	ms, err := strconv.ParseInt(p.text(name), 10, 44) // larger values stand for "forever"
	return time.Duration(ms) * time.Millisecond, err == nil && ms >= 0
}

// describeProperties returns the properties of the topics that have no error, and the first error.
func describeProperties(ctx context.Context, c *flow.Cluster, topics ...string) (map[string]properties, error) {
	var req kmsg.DescribeConfigsRequest
	for _, topic := range topics {
		req.Resources = append(req.Resources,
			kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic})
	}
	resp, err := req.RequestWith(ctx, c.Admin)
	if err != nil {
		return nil, c.Failure("describing topic properties", err)
	}
	out := make(map[string]properties)
	for _, r := range resp.Resources {
		if r.ErrorCode != 0 {
			err = cmp.Or(err, c.Failure("describing the properties of "+r.ResourceName, kerr.ErrorForCode(r.ErrorCode)))
			continue
		}
		out[r.ResourceName] = make(properties)
		for _, config := range r.Configs {
			out[r.ResourceName][config.Name] = config
		}
	}
	return out, err
}

// wantedProperties returns the values that a copy should have. nil stands for the target's default.
func wantedProperties(f flow.Flow, source properties) map[string]*string {
	wanted := make(map[string]*string)
	for name, c := range source {
		switch {
		case c.ReadOnly || c.IsSensitive || c.Source == kmsg.ConfigSourceStaticBrokerConfig || !f.CopiesProperty(name):
		case (c.IsDefault || c.Source == kmsg.ConfigSourceDefaultConfig) && f.String("use.defaults.from") == "target":
			wanted[name] = nil
		default:
			wanted[name] = c.Value
		}
	}
	return wanted
}

// ensureTarget creates the copy of a source topic, or adds its missing partitions.
func ensureTarget(ctx context.Context, f flow.Flow, topic string, partitions int, target flow.Topic) error {
	remote := f.Remote(topic)
	switch {
	case len(target.Logs) >= partitions:
		return nil
	case target.Err == nil:
		resp, err := f.Target.Adm().UpdatePartitions(ctx, partitions, remote)
		return f.Target.Failure("adding partitions to "+remote, cmp.Or(err, resp.Error()))
	case !flow.IsMissing(target.Err):
		return target.Err
	}
	source, err := describeProperties(ctx, f.Source, topic)
	if err != nil {
		return err
	}
	t := kafkajob.Topic{Name: remote, Partitions: int32(partitions), Configs: wantedProperties(f, source[topic])}
	maps.DeleteFunc(t.Configs, func(_ string, value *string) bool { return value == nil })
	if err = f.Target.Create(ctx, t, "replication.factor"); !flow.IsRefusedProperty(err) {
		return err
	}
	// The monitor reports the refused properties.
	maps.DeleteFunc(t.Configs, func(name string, value *string) bool {
		resp, _ := f.Target.Adm().ValidateCreateTopics(ctx, t.Partitions, int16(f.Int("replication.factor")),
			map[string]*string{name: value}, remote)
		return flow.IsRefusedProperty(resp.Error())
	})
	return f.Target.Create(ctx, t, "replication.factor")
}

// copyProperties alters the properties of a copy that differ. It returns a risk for each one that the target refuses.
func copyProperties(ctx context.Context, f flow.Flow, remote string, source, target properties,
) (risks []connectors.Finding, _ error) {
	var changes []kadm.AlterConfig
	wanted := wantedProperties(f, source)
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if value := wanted[name]; value != nil && *value != target.text(name) {
			changes = append(changes, kadm.AlterConfig{Name: name, Value: value})
		} else if value == nil && target[name].Source == kmsg.ConfigSourceDynamicTopicConfig {
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
		}
	}
	if err := alter(ctx, f.Target, remote, changes...); !flow.IsRefusedProperty(err) {
		return nil, err
	}
	for _, change := range changes {
		if err := alter(ctx, f.Target, remote, change); flow.IsRefusedProperty(err) {
			subject := change.Name + " of " + remote
			risks = append(risks, flow.Risk(subject, fmt.Sprintf("The %s differs from the source's: %v", subject, err),
				advice.Edit("Allow the value at the target, or exclude the property.", "config.properties.exclude")))
		} else if err != nil {
			return risks, err
		}
	}
	return risks, nil
}

func alter(ctx context.Context, c *flow.Cluster, topic string, changes ...kadm.AlterConfig) error {
	if len(changes) == 0 {
		return nil
	}
	results, err := c.Adm().AlterTopicConfigs(ctx, changes, topic)
	for _, r := range results {
		if r.Err != nil {
			err = errors.Join(err, fmt.Errorf("%w %s", r.Err, r.ErrMessage))
		}
	}
	return c.Failure("altering the properties of "+topic, err)
}

// timestampConflict is a property with which copies replace timestamps, or refuse some that the source has.
type timestampConflict struct{ property, effect, cure string }

// timestampConflicts has the target topics of each conflict. A broker's default affects all of them.
type timestampConflicts map[timestampConflict][]string

func (c timestampConflicts) check(remote string, source, target properties) {
	const kind, after, forever = "message.timestamp.type", "message.timestamp.after.max.ms", "9223372036854775807"
	add := func(x timestampConflict) { c[x] = append(c[x], remote) }
	if target.text(kind) == "LogAppendTime" {
		add(timestampConflict{kind, "replaces the timestamps", "CreateTime"})
		return
	}
	for _, name := range []string{"message.timestamp.before.max.ms", "message.timestamp.difference.max.ms"} {
		if _, limited := target.duration(name); limited {
			add(timestampConflict{name, "refuses records that are copied too late", forever})
		}
	}
	allowed, sourceLimits := source.duration(after)
	if limit, limited := target.duration(after); limited && (!sourceLimits || allowed > limit) {
		add(timestampConflict{after, "refuses future timestamps that the source accepts", forever})
	}
}

func (c timestampConflicts) risks() (risks []connectors.Finding) {
	for x, topics := range c {
		which := topics[0]
		if len(topics) > 1 {
			which += " and " + errtext.Count(len(topics)-1, "other topic")
		}
		risks = append(risks, flow.Risk(x.property,
			fmt.Sprintf("The target %s, because of the %s of %s.", x.effect, x.property, which),
			advice.Outside("Have config.properties.exclude list the property, and set it to "+x.cure+" at the target.")))
	}
	return risks
}
