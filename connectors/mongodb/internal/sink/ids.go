package sink

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/google/uuid"

	"github.com/troupeio/troupe/connectors/internal/document"
)

// idStrategy gives a document its _id.
type idStrategy struct {
	generate func(*item) document.Value
	side     int  // valueSide unless it reads the key
	partial  bool // it projects its side
	derived  bool // the jar's ids are random
}

var idStrategies = map[string]idStrategy{
	"BsonOidStrategy":             {generate: derivedObjectID, side: valueSide, derived: true},
	"UuidStrategy":                {generate: derivedUUID, side: valueSide, derived: true},
	"KafkaMetaDataStrategy":       {generate: coordinatesID, side: valueSide},
	"FullKeyStrategy":             {generate: compoundID, side: keySide},
	"PartialKeyStrategy":          {generate: compoundID, side: keySide, partial: true},
	"PartialValueStrategy":        {generate: compoundID, side: valueSide, partial: true},
	"ProvidedInKeyStrategy":       {generate: providedID, side: keySide},
	"ProvidedInValueStrategy":     {generate: providedID, side: valueSide},
	"UuidProvidedInKeyStrategy":   {generate: providedUUID, side: keySide},
	"UuidProvidedInValueStrategy": {generate: providedUUID, side: valueSide},
}

// originOf returns [item.origin]. Stored ids depend on it.
func originOf(connector, topic, topicID string, partition int32) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %s %s %d", connector, topic, topicID, partition))
	return binary.BigEndian.Uint64(sum[:])
}

// derivedObjectID is the record's time in seconds, followed by the sum of its origin and its offset.
func derivedObjectID(it *item) document.Value {
	id := binary.BigEndian.AppendUint32(make([]byte, 0, 12), uint32(max(it.record.Timestamp, 0)/1000))
	return document.Value{Type: document.ObjectID,
		Data: binary.BigEndian.AppendUint64(id, it.origin+uint64(it.record.OriginalOffset))}
}

func derivedUUID(it *item) document.Value {
	id := uuid.NewHash(sha256.New(), uuid.Nil, derivedObjectID(it).Data, 4)
	if strings.EqualFold(it.plan.String(idSetting+".uuid.format"), "binary") {
		return document.BinaryOf(document.UUID, id[:])
	}
	return document.ValueOf(id.String())
}

func coordinatesID(it *item) document.Value {
	return document.ValueOf(fmt.Sprintf("%s#%d#%d", it.record.Topic, it.record.Partition, it.record.Offset))
}

func compoundID(it *item) document.Value {
	p := it.plan
	id := it.doc(p.id.side)
	if p.id.partial {
		id = p.partialID(id)
	}
	if id.Empty() { // all such records would overwrite one document
		it.fail("the %s has none of the fields of %s", sideNames[p.id.side], idSetting)
	}
	return document.ValueOf(id)
}

func providedID(it *item) document.Value {
	id := it.doc(it.plan.id.side).Get("_id")
	if id.Type == document.Missing || id.Type == document.Null {
		it.fail("the %s has no field _id, which %s needs", sideNames[it.plan.id.side], idSetting)
	}
	return id
}

func providedUUID(it *item) document.Value {
	id := providedID(it)
	if subtype, _ := id.Binary(); subtype == document.UUID || subtype == document.OldUUID {
		return id
	}
	if id = document.ParseUUID(id.Str()); id.Type == document.Missing {
		it.fail("the field _id is not a UUID, which %s needs", idSetting)
	}
	return id
}
