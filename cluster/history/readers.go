package history

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// checkReaders fails if the ACLs protect the history topic less than the config topic, whose secrets it copies. It
// passes if Kafka has no authorizer or the worker may not describe ACLs.
func (t *Topic) checkReaders(ctx context.Context) error {
	client, err := t.Options.Client()
	if err != nil {
		return fmt.Errorf("creating the client of topic %s: %w", t.Topic.Name, err)
	}
	defer client.Close()
	config, known := describeAccess(ctx, client, t.ConfigTopic)
	if !known || !config.hasACLs {
		return nil
	}
	history, known := describeAccess(ctx, client, t.Topic.Name)
	if wider := history.widerThan(config); known && wider != "" {
		return fmt.Errorf("topic %s would expose the secrets of topic %s: %s. Give both topics the same ACLs",
			t.Topic.Name, t.ConfigTopic, wider)
	}
	return nil
}

// access summarizes the ACLs that match a topic.
type access struct {
	hasACLs         bool
	allowed, denied []string // principals, for reading
}

const anyUser = "User:*"

func describeAccess(ctx context.Context, client *kgo.Client, topic string) (out access, known bool) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourceName = kmsg.ACLResourceTypeTopic, &topic
	req.ResourcePatternType = kmsg.ACLResourcePatternTypeMatch
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, client)
	if err != nil || kerr.ErrorForCode(resp.ErrorCode) != nil {
		return out, false
	}
	for _, resource := range resp.Resources {
		for _, acl := range resource.ACLs {
			out.hasACLs = true
			switch {
			case acl.Operation != kmsg.ACLOperationRead && acl.Operation != kmsg.ACLOperationAll:
			case acl.PermissionType == kmsg.ACLPermissionTypeAllow:
				out.allowed = append(out.allowed, acl.Principal)
			default:
				out.denied = append(out.denied, acl.Principal)
			}
		}
	}
	return out, true
}

func (a access) mayRead(principal string) bool {
	applies := func(p string) bool { return p == principal || p == anyUser }
	return slices.ContainsFunc(a.allowed, applies) && !slices.ContainsFunc(a.denied, applies)
}

// widerThan explains why a admits a reader that other does not, or returns "".
func (a access) widerThan(other access) string {
	if !a.hasACLs {
		return "it has no ACL, so allow.everyone.if.no.acl.found would open it to all users"
	}
	for _, principal := range slices.Concat(a.allowed, other.denied) {
		if a.mayRead(principal) && !other.mayRead(principal) {
			return principal + " may read only the history"
		}
	}
	return ""
}
