package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/backup"
	"github.com/troupeio/troupe/connectors/internal/s3/store"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/finding"
)

// The members of a backup's source partition and source offset that the other objects' lack.
const topicIDMember, nextMember = "topicId", "next"

// cursor is the progress of one partition of a backup.
type cursor struct {
	backup.Series
	partition *data.MapValue
	next      int64 // the original offset below which all is done, or unknown before the first object
	listedEnd int64 // the offset after the last object of the last listing
}

func (c *cursor) String() string {
	return connectors.TopicPartition{Topic: c.Topic, Partition: c.Partition}.String()
}

// checkBackupOffset is [checkOffset] for the source partition of a backup.
func checkBackupOffset(o connectors.PartitionOffset) error {
	if o.Partition.Len() != 3 || member(o.Partition, "topic").Str() == "" ||
		number(o.Partition, "partition", unknown) < 0 || number(o.Offset, nextMember, unknown) < 0 {
		return errors.New("a backup's source partition consists of topic, " + topicIDMember + " and the whole number " +
			"partition, and its offset of the whole number " + nextMember)
	}
	return nil
}

// segment is an object of a backup.
type segment struct {
	backup.Name
	object store.Object
	cursor *cursor // nil if another task restores it
}

// backupTopic is the result of a listing for one topic name.
type backupTopic struct {
	written map[string]time.Time // the last upload, by topic id
	// newest is the last object of the highest partition. Its header counts the partitions that were added later.
	newest     segment
	partitions int32 // 0 until that header is read
}

// backupScan is one listing of a backup. It depends on no order of the names.
type backupScan struct {
	begun     time.Time
	topics    map[string]*backupTopic // the selected ones
	ends      map[*cursor]int64
	queue     []segment
	truncated bool // the queue lacks objects
	foreign   examples
}

// list replaces the queue.
func (b *backupTask) list(ctx context.Context) error {
	var s *backupScan
	err := b.bucket.retrying(ctx, func() error {
		s = &backupScan{begun: time.Now(), topics: make(map[string]*backupTopic), ends: make(map[*cursor]int64)}
		return b.bucket.client.List(ctx, store.Listing{Prefix: b.settings.names.prefix},
			func(page []store.Object) error { return b.addPage(ctx, s, page) })
	})
	if ctx.Err() != nil {
		return nil //nolint:nilerr // the next Poll lists again
	}
	if err := cmp.Or(err, s.checkTopicIDs()); err != nil {
		return err
	}
	s.trim(b.queueLimit)
	for _, c := range b.cursors {
		if first := max(c.next, s.ends[c]); first < c.listedEnd {
			connectors.ReportLoss(b.tc, gap(c, first, c.listedEnd-1, "objects were deleted during the restore"))
		}
		if c.listedEnd = s.ends[c]; c.listedEnd <= max(c.next, 0) {
			b.endWait(c)
		}
	}
	b.scan, b.whole, b.nextList = s, !s.truncated, s.begun.Add(b.settings.interval)
	if s.truncated {
		b.nextList = s.begun
	}
	b.explain()
	return nil
}

func (b *backupTask) addPage(ctx context.Context, s *backupScan, page []store.Object) error {
	var own []segment
	for _, o := range page {
		name, ok := backup.ParseName(strings.TrimPrefix(o.Name, b.settings.names.prefix))
		if !ok && !strings.HasSuffix(o.Name, "/") { // consoles create such objects for folders
			s.foreign.add(o.Name)
		}
		if !ok || !b.settings.backup.includes(name.Series) {
			continue
		}
		seg := segment{Name: name, object: o}
		if s.noteTopic(seg); b.share.owns(name.Topic, name.Partition) {
			own = append(own, seg)
		}
	}
	if err := b.loadCursors(ctx, own); err != nil {
		return err
	}
	for _, seg := range own {
		seg.cursor = b.cursors[seg.Series]
		if s.ends[seg.cursor] = max(s.ends[seg.cursor], seg.Last+1); seg.Last >= seg.cursor.next {
			s.queue = append(s.queue, seg)
		}
	}
	if len(s.queue) >= 2*b.queueLimit {
		s.trim(b.queueLimit)
	}
	return nil
}

func (s *backupScan) noteTopic(seg segment) {
	t := s.topics[seg.Topic]
	if t == nil {
		t = &backupTopic{written: make(map[string]time.Time), newest: seg}
		s.topics[seg.Topic] = t
	}
	if !seg.object.Modified.Before(t.written[seg.TopicID]) {
		t.written[seg.TopicID] = seg.object.Modified
	}
	if cmp.Or(cmp.Compare(seg.Partition, t.newest.Partition), cmp.Compare(seg.Last, t.newest.Last)) > 0 {
		t.newest = seg
	}
}

// trim orders the queue and cuts it to a limit.
func (s *backupScan) trim(limit int) {
	slices.SortFunc(s.queue, func(a, b segment) int {
		return cmp.Or(cmp.Compare(a.First, b.First), strings.Compare(a.object.Name, b.object.Name))
	})
	if len(s.queue) > limit {
		s.queue, s.truncated = slices.Delete(s.queue, limit, len(s.queue)), true
	}
}

// loadCursors reads the source offsets of the partitions that the task sees for the first time.
func (b *backupTask) loadCursors(ctx context.Context, segments []segment) error {
	var missing []backup.Series
	var partitions []*data.MapValue
	for _, seg := range segments {
		if b.cursors[seg.Series] == nil && !slices.Contains(missing, seg.Series) {
			missing = append(missing, seg.Series)
			partitions = append(partitions, data.NewStringMap("topic", data.OfString(seg.Topic),
				topicIDMember, data.OfString(seg.TopicID), "partition", data.OfInt64(int64(seg.Partition))))
		}
	}
	if missing == nil {
		return nil
	}
	offsets, err := b.tc.Offsets().Offsets(ctx, partitions)
	if err != nil {
		return err
	}
	for i, s := range missing {
		b.cursors[s] = &cursor{Series: s, partition: partitions[i], next: number(offsets[i], nextMember, unknown)}
	}
	return nil
}

// checkTopicIDs refuses to mix topics of one name. The later one may be a restored copy of the earlier one.
func (s *backupScan) checkTopicIDs() error {
	for _, name := range slices.Sorted(maps.Keys(s.topics)) {
		written := s.topics[name].written
		if len(written) < 2 {
			continue
		}
		var ids []string
		for _, id := range slices.Sorted(maps.Keys(written)) {
			ids = append(ids, fmt.Sprintf("%s (last written at %s)", id, written[id].UTC().Format(time.RFC3339)))
		}
		return advice.With(connectors.ConfigError("the backup has several topics named %s, with the ids %s; add all "+
			"but one to %s", name, strings.Join(ids, ", "), excludedKey), advice.Configuration,
			advice.Edit("The topic was deleted and created again. Add the ids of the topics that you do not want to "+
				excludedKey+".", excludedKey))
	}
	return nil
}

// explain reports the objects that the task does not read, and the selected topics that have none.
func (b *backupTask) explain() {
	var risks []connectors.Finding
	cure := advice.Edit("Give "+topicsDirKey+" and "+backup.Setting+" the values that they have in the sink, and "+
		"select topics by their original names.", topicsDirKey, backup.Setting, topicsKey, regexKey)
	if foreign := b.scan.foreign; foreign.count > 0 {
		risks = append(risks, connectors.Finding{Code: finding.ObjectsIgnored, Subject: topicsDirKey,
			Count: int64(foreign.count),
			Message: fmt.Sprintf("Objects under %s, such as %q, are not restored, because they do not have the names "+
				"of a backup.", topicsDirKey, foreign.first),
			Cure: advice.Outside("If a sink without " + backup.Setting + " wrote them, restore them with a source " +
				"without it.")})
	}
	for _, topic := range b.settings.backup.topics {
		if b.scan.topics[topic] == nil {
			risks = append(risks, connectors.Finding{Code: finding.TopicUnmatched, Subject: topic, Cure: cure,
				Message: fmt.Sprintf("The backup has no object of the topic %s, which %s names.", topic, topicsKey)})
		}
	}
	if b.share.index == 0 {
		connectors.SetRisks(b.tc, "listing", risks)
	}
	if b.noMatch = nil; len(b.scan.topics) == 0 {
		b.noMatch = advice.With(fmt.Errorf("the bucket %s has no backup of a selected topic under %q",
			b.settings.store.Bucket, b.settings.names.prefix), advice.NoMatch, cure)
		advice.Waiting(b.tc, b.noMatch.Error(), advice.Of(b.noMatch))
	} else if len(b.waiting) == 0 {
		connectors.Waiting(b.tc, "")
	}
}
