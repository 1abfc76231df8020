package store

import (
	"net/http"

	"github.com/troupeio/troupe/connectors/internal/objects/engine"
)

// ChecksConditions implements [engine.Store]. Stores other than AWS can ignore a condition without an error.
func (c *Client) ChecksConditions() bool { return c.config.Endpoint == "" }

// conditionKind identifies a header of an operation. Stores support them separately.
type conditionKind struct {
	op     operation
	absent bool
}

// conditionally sends a request that takes the values of If-None-Match and If-Match, which may be nil. If the store
// accepts the request only without its condition, later requests omit that kind of condition.
func (c *Client) conditionally(op operation, condition engine.Condition,
	request func(noneMatch, match *string) error) error {
	kind := conditionKind{op, condition.Absent}
	if _, unsupported := c.unsupported.Load(kind); unsupported || condition == (engine.Condition{}) {
		return request(nil, nil)
	}
	var noneMatch *string
	if condition.Absent {
		noneMatch = new("*")
	}
	err := request(noneMatch, optional(condition.Version))
	switch r := responseOf(err); {
	case isCredentialsError(err):
	case r.status == http.StatusPreconditionFailed, r.code == "PreconditionFailed", r.code == "NoSuchKey":
		return engine.ErrConflict
	case c.ChecksConditions(), r.temporary(), r.wantsDigest():
	case r.status == http.StatusNotImplemented, r.status == http.StatusBadRequest:
		if err = request(nil, nil); err == nil {
			c.unsupported.Store(kind, true)
		}
	}
	return err
}
