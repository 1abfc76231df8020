package herder

import (
	"context"
	"testing"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
)

func TestOffsetsNeedAStoppedConnector(t *testing.T) {
	r := newRig(t, nil)
	m := func(k string, v data.Value) data.Value { return data.OfMap(data.NewStringMap(k, v)) }
	offs := []cluster.Offset{{Partition: m("filename", data.OfString("/f")), Offset: m("position", data.OfInt64(3))}}
	if _, err := r.AlterOffsets(t.Context(), "c", offs); httpStatus(err) != 404 {
		t.Errorf("unknown: %v", err)
	}
	r.create("c", sourceClass, "a")
	r.shows("c", "RUNNING", 1)
	for _, f := range []func(context.Context, string) error{nil, r.Pause} {
		if f != nil {
			if err := f(t.Context(), "c"); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := r.AlterOffsets(t.Context(), "c", offs); httpStatus(err) != 400 {
			t.Errorf("not stopped: %v", err)
		}
		if _, err := r.ResetOffsets(t.Context(), "c"); httpStatus(err) != 400 {
			t.Errorf("not stopped: %v", err)
		}
	}
	if err := r.StopConnector(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}
	msg, err := r.AlterOffsets(t.Context(), "c", offs)
	if err != nil || msg != "The offsets for this connector have been altered successfully" {
		t.Errorf("%q %v", msg, err)
	}
	if got, _ := r.Offsets(t.Context(), "c"); len(got) != 1 {
		t.Errorf("%v", got)
	}
	msg, err = r.ResetOffsets(t.Context(), "c")
	if err != nil || msg != "The offsets for this connector have been reset successfully" {
		t.Errorf("%q %v", msg, err)
	}
	// Out of STOPPED by way of PAUSED there are no tasks, and yet it is not stopped.
	if err := r.Pause(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}
	if _, err := r.ResetOffsets(t.Context(), "c"); httpStatus(err) != 400 {
		t.Errorf("paused without tasks: %v", err)
	}
}

func TestSinkOffsets(t *testing.T) {
	r := newRig(t, func(o *Options) { o.Sinks = fakeGroups{err: store.ErrGroupNotEmpty} })
	r.create("s", sinkClass, "a", connectors.Stopped)
	part := func(kv ...any) data.Value { return data.OfMap(data.NewStringMap(kv...)) }
	good := part("kafka_topic", data.OfString("t"), "kafka_partition", data.OfString("0"))
	for _, tc := range []struct {
		name         string
		part, offset data.Value
		status       int
	}{
		{"zombies", good, part("kafka_offset", data.OfString("7")), 500},
		{"negative", good, part("kafka_offset", data.OfInt64(-1)), 500},
		{"no partition", data.Null, data.Null, 400},
		{"other keys", part("topic", data.OfString("t")), data.Null, 400},
		{"null topic", part("kafka_topic", data.Null, "kafka_partition", data.OfInt64(0)), data.Null, 400},
		{"null number", part("kafka_topic", data.OfString("t"), "kafka_partition", data.Null), data.Null, 400},
		{"no number", part("kafka_topic", data.OfString("t"), "kafka_partition", data.OfString("x")), data.Null, 400},
		{"no offset key", good, part("offset", data.OfInt64(1)), 400},
		{"no offset number", good, part("kafka_offset", data.OfString("x")), 400},
	} {
		if _, err := r.AlterOffsets(t.Context(), "s",
			[]cluster.Offset{{Partition: tc.part, Offset: tc.offset}}); httpStatus(err) != tc.status {
			t.Errorf("%s: %v", tc.name, err)
		}
	}
}
