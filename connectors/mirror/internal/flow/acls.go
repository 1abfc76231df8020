package flow

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ACL is one entry of a cluster's access control lists.
type ACL struct {
	Resource              kmsg.ACLResourceType
	Pattern               kmsg.ACLResourcePatternType
	Name, Principal, Host string
	Operation             kmsg.ACLOperation
	Permission            kmsg.ACLPermissionType
}

// String returns a line such as "ALLOW User:a READ from * on LITERAL TOPIC orders".
func (a ACL) String() string {
	return fmt.Sprintf("%s %s %s from %s on %s %s %s", a.Permission, a.Principal, a.Operation, a.Host, a.Pattern,
		a.Resource, a.Name)
}

// IsLiteralTopic reports whether the entry names one topic, or all with *.
func (a ACL) IsLiteralTopic() bool {
	return a.Resource == kmsg.ACLResourceTypeTopic && a.Pattern == kmsg.ACLResourcePatternTypeLiteral
}

// RemoteACL returns the target's counterpart of a source ACL, and reports whether there is one. As in Java, a copy
// never allows writing.
func (s *Settings) RemoteACL(a ACL) (ACL, bool) {
	allows := a.Permission == kmsg.ACLPermissionTypeAllow
	if !a.IsLiteralTopic() || !s.CopiesTopic(a.Name) || s.CheckLimit(a.Name) != nil ||
		allows && a.Operation == kmsg.ACLOperationWrite {
		return ACL{}, false
	}
	if a.Name = s.Remote(a.Name); allows && a.Operation == kmsg.ACLOperationAll {
		a.Operation = kmsg.ACLOperationRead
	}
	return a, true
}

// ACLs returns the set of all entries, or nil if the cluster has no authorizer.
func (c *Cluster) ACLs(ctx context.Context) (map[ACL]bool, error) {
	req := kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny, Operation: kmsg.ACLOperationAny,
		ResourcePatternType: kmsg.ACLResourcePatternTypeAny, PermissionType: kmsg.ACLPermissionTypeAny}
	resp, err := req.RequestWith(ctx, c.Admin)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil, nil
	} else if err != nil {
		return nil, c.Failure("describing ACLs", err)
	}
	all := make(map[ACL]bool)
	for _, r := range resp.Resources {
		for _, e := range r.ACLs {
			all[ACL{r.ResourceType, r.ResourcePatternType, r.ResourceName, e.Principal, e.Host, e.Operation,
				e.PermissionType}] = true
		}
	}
	return all, nil
}

// CopyACLs creates the entries that the target lacks. It deletes none, and leaves the protected topics alone.
func (f Flow) CopyACLs(ctx context.Context, protected []string) error {
	source, err := f.Source.ACLs(ctx)
	if len(source) == 0 {
		return err
	}
	target, err := f.Target.ACLs(ctx)
	if target == nil {
		return err
	}
	var req kmsg.CreateACLsRequest
	for entry := range source {
		if a, ok := f.RemoteACL(entry); ok && !target[a] && !slices.Contains(protected, a.Name) {
			req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{ResourceType: a.Resource,
				ResourceName: a.Name, ResourcePatternType: a.Pattern, Principal: a.Principal, Host: a.Host,
				Operation: a.Operation, PermissionType: a.Permission})
		}
	}
	if len(req.Creations) == 0 {
		return nil
	}
	resp, err := req.RequestWith(ctx, f.Target.Admin)
	for i := 0; err == nil && i < len(resp.Results); i++ {
		err = kerr.ErrorForCode(resp.Results[i].ErrorCode)
	}
	return f.Target.Failure("creating ACLs", err)
}
