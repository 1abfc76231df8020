package cdc

import (
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/tablecopy"
)

var _ tablecopy.Tracker = (*connector)(nil)

// Track implements [tablecopy.Tracker].
func (c *connector) Track(config map[string]string, offsets []connectors.PartitionOffset) ([]tablecopy.Tracked, error) {
	s, _, err := open(c.dialect, config)
	if err != nil {
		return nil, err
	}
	return c.dialect.Track(s, s.ownOffset(offsets))
}

// Topics implements [tablecopy.Tracker].
func (c *connector) Topics(config map[string]string) (func(schema, table string) string, error) {
	s, _, err := open(c.dialect, config)
	return func(schema, table string) string { return s.Topic(TableID{schema, table}) }, err
}

// ownOffset returns the offset that belongs to the topic prefix, or nil.
func (s *Settings) ownOffset(offsets []connectors.PartitionOffset) *data.MapValue {
	for _, o := range offsets {
		if server, _ := o.Partition.Get(s.Dialect.terms().partitionKey); server.Equal(data.OfString(s.Prefix)) {
			return o.Offset
		}
	}
	return nil
}
