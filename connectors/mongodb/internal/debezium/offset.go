package debezium

import (
	"context"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/changes"
	"github.com/troupeio/troupe/internal/advice"
)

const (
	tokenKey    = "resume_token"
	snapshotKey = "initsync"
	filtersKey  = "troupe_filters"
)

// position implements [cdc.Position].
type position struct {
	changes.Position
	filters         string
	ofEvent         bool
	lsid, txnNumber data.Value // null outside a transaction
}

// PutOffset implements [cdc.Position].
func (p *position) PutOffset(b *data.MapBuilder) {
	sec, ord := int64(-1), int64(-1)
	if p.ofEvent || p.Token == nil {
		sec, ord = p.Time()>>32, int64(int32(p.Time()))
	}
	b.PutString("sec", data.OfInt64(sec))
	b.PutString("ord", data.OfInt64(ord))
	if p.Token != nil {
		b.PutString(tokenKey, changes.Encode(p.Token))
	}
	if !p.lsid.IsNull() {
		b.PutString("lsid", p.lsid)
		b.PutString("txnNumber", p.txnNumber)
	}
	if inFirstSnapshot(p.Position) {
		b.PutString(snapshotKey, data.OfBool(true)) // the jar then starts the snapshot over
	}
	b.PutString(filtersKey, data.OfString(p.filters))
	p.Position.PutOffset(b)
}

func inFirstSnapshot(at changes.Position) bool { return at.Copy != nil && at.Copy.Requested == nil }

func parseOffset(offset *data.MapValue) (changes.Position, error) {
	text := changes.Member(offset, tokenKey)
	token := changes.Decode(text)
	if token == nil && text != "" { // older releases store the hex text
		token = document.Of("_data", text)
	}
	at := changes.Restore(changes.Token(token), offset)
	if changes.Member(offset, snapshotKey) == "true" && at.Copy == nil {
		at.Copy = &changes.Progress{}
	}
	sec, _ := offset.Get("sec")
	ord, _ := offset.Get("ord")
	if token == nil && sec.Int() > 0 {
		at.Start = sec.Int()<<32 | max(ord.Int(), 0)
		return at, nil
	}
	return at, at.Token.Check(tokenKey)
}

// checkOffset returns an offset's position, and an error if the server cannot continue there.
func checkOffset(ctx context.Context, r *changes.Reader, offset *data.MapValue) (changes.Position, error) {
	at, err := parseOffset(offset)
	if err != nil {
		return at, err
	}
	stream, err := r.Open(ctx, at)
	stream.Close()
	return at, err
}

var _ cdc.Migrator = (*database)(nil)

// FormerOffset implements [cdc.Migrator]. Older releases have a partition for each replica set.
func (db *database) FormerOffset(all []connectors.PartitionOffset) (found *data.MapValue, _ error) {
	for _, o := range all {
		switch {
		case o.Offset == nil || changes.Member(o.Partition, "server_id") != db.settings.Prefix:
		case found != nil:
			return nil, advice.With(connectors.ConfigError("the connector has an offset for each shard, which needs "+
				"Debezium's jar"), advice.Configuration, advice.Restart("Install the jar, or reset the offsets."))
		default:
			found = o.Offset
		}
	}
	return found, nil
}
