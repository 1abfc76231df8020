package devbroker

import (
	"context"
	"encoding/binary"
	"log/slog"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// adminKeys are the requests that [correct] handles.
var adminKeys = []kmsg.Key{kmsg.ListGroups, kmsg.DeleteGroups, kmsg.CreateTopics, kmsg.CreatePartitions,
	kmsg.DescribeConfigs, kmsg.IncrementalAlterConfigs, kmsg.DescribeClientQuotas, kmsg.OffsetFetch}

// correct changes an admin request where kfake would treat it differently from Kafka. It returns a function that
// corrects the response, or nil.
func correct(req kmsg.Request) func(kmsg.Response) {
	switch req := req.(type) {
	case *kmsg.ListGroupsRequest:
		foldFilters(req)
	case *kmsg.CreateTopicsRequest:
		return checkNewTopics(req)
	case *kmsg.CreatePartitionsRequest:
		return explainPartitions
	case *kmsg.DescribeConfigsRequest:
		return showBrokerConfigs(req)
	case *kmsg.IncrementalAlterConfigsRequest:
		return checkAlteredConfigs(req)
	case *kmsg.DescribeClientQuotasRequest:
		return listNoQuotas
	case *kmsg.OffsetFetchRequest:
		return acceptUnknownGroups
	}
	return nil
}

// amendment is the correction of a response that kfake has yet to write.
type amendment struct {
	response kmsg.Response // empty, with the version of the request
	apply    func(kmsg.Response)
}

// rewrite returns the corrected frame of the response.
func (a amendment) rewrite(frame []byte) []byte {
	header := 8 // length and correlation id
	if a.response.IsFlexible() {
		header++ // kfake writes no tagged fields
	}
	if len(frame) < header || a.response.ReadFrom(frame[header:]) != nil {
		return frame
	}
	a.apply(a.response)
	return newFrame(frame[:header], a.response.AppendTo(nil))
}

// newFrame joins a header and a body, and sets the length with which the header starts.
func newFrame(header, body []byte) []byte {
	frame := slices.Concat(header, body)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

var groupStates = []string{"Empty", "Stable", "PreparingRebalance", "CompletingRebalance", "Reconciling", "Dead"}

// foldFilters spells the filters as kfake does. Kafka ignores their letter case, and Java's client sends "Classic".
func foldFilters(req *kmsg.ListGroupsRequest) {
	for i, groupType := range req.TypesFilter {
		req.TypesFilter[i] = strings.ToLower(groupType)
	}
	for i, state := range req.StatesFilter {
		for _, known := range groupStates {
			if strings.EqualFold(state, known) {
				req.StatesFilter[i] = known
			}
		}
	}
}

// explainPartitions adds a message to an error whose default text is "Number of partitions is below 1".
func explainPartitions(resp kmsg.Response) {
	topics := resp.(*kmsg.CreatePartitionsResponse).Topics
	for i, t := range topics {
		if t.ErrorCode == kerr.InvalidPartitions.Code {
			topics[i].ErrorMessage = kmsg.StringPtr("The partition count of " + t.Topic + " can only be increased.")
		}
	}
}

// listNoQuotas replaces a null list of quotas, on which Java's client fails, by an empty one.
func listNoQuotas(resp kmsg.Response) {
	if r := resp.(*kmsg.DescribeClientQuotasResponse); r.Entries == nil && r.ErrorCode == 0 {
		r.Entries = []kmsg.DescribeClientQuotasResponseEntry{}
	}
}

// acceptUnknownGroups removes the error for a group that does not exist. In Kafka such a group has no offsets.
func acceptUnknownGroups(resp kmsg.Response) {
	r := resp.(*kmsg.OffsetFetchResponse)
	if r.ErrorCode == kerr.GroupIDNotFound.Code {
		r.ErrorCode = 0
	}
	for i := range r.Groups {
		if r.Groups[i].ErrorCode == kerr.GroupIDNotFound.Code {
			r.Groups[i].ErrorCode = 0
		}
	}
}

// offsetsDeleter returns a function that deletes the offsets of the groups that have no members. It runs before the
// groups are deleted: kfake logs the deletion of an offset but not that of a group, so a crash would restore them.
func offsetsDeleter(ctx context.Context, admin *kadm.Client, logger *slog.Logger) func(groups []string) {
	deleteOffsets := func(ctx context.Context, group string) error {
		described, err := admin.DescribeGroups(ctx, group)
		if err != nil || described[group].State != "Empty" {
			return err
		}
		offsets, err := admin.FetchOffsets(ctx, group)
		if err != nil || len(offsets) == 0 {
			return err
		}
		_, err = admin.DeleteOffsets(ctx, group, offsets.Partitions())
		return err
	}
	return func(groups []string) {
		ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
		defer cancel()
		for _, group := range groups {
			if err := deleteOffsets(ctx, group); err != nil {
				logger.Debug("dev broker: deleting the offsets of a group", "group", group, "err", err)
			}
		}
	}
}
