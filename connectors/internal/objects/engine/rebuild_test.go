package engine

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/engine/plan"
	"github.com/troupeio/troupe/internal/finding"
)

// interrupt makes a task upload a rotation by age, and replaces the task before it commits the end offset.
func (r *rig) interrupt(keys string, change func()) {
	r.options.Limits.Age = time.Second
	r.start()
	r.put(keys)
	r.idle(time.Second)
	if change != nil {
		change()
	}
	r.start()
}

func TestRebuildIgnoresClockAndSettings(t *testing.T) {
	withRig(t, func(r *rig) {
		r.layout.period = 1000
		r.interrupt("g0a g0a g0a", func() { r.options.FlushSize = 2 })
		r.put("g0a")
		r.idle(time.Hour)
		r.wantWaiting("being rebuilt", "offset 3")
		r.put("g0a")
		r.wantCommit(0)
		r.put("g0a g0a g0a")
		r.wantObjects("a/946684800/0+0[0 1 2] a/946688401/0+3[3 4]")
		r.idle(time.Second)
		r.wantWaiting()
		r.wantCommit(5)
	})
}

func TestRebuildAfterDeletions(t *testing.T) {
	for name, c := range map[string]struct {
		uploaded      bool
		keys, objects string
	}{
		"the last record is gone":       {true, "g0a g0b g0b -", "a/0+0[0] b/0+1[1 2]"},
		"an object's first is gone":     {true, "g0a - g0b g0a", "a/0+0[0 3] b/0+1[2]"},
		"retention, after the upload":   {true, "- - g0b g0a", "a/0+0[0 3] b/0+1[1 2]"},
		"retention, before the upload":  {false, "- - g0b g0a", "a/0+0[3] b/0+1[2]"},
		"all records are gone":          {true, "- - - -", "a/0+0[0 3] b/0+1[1 2]"},
		"the next record ends the plan": {true, "g0a g0b g0b - t0a", "a/0+0[0] b/0+1[1 2]"},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				if !c.uploaded {
					r.store.failWith(errOutage)
				}
				r.interrupt("g0a g0b g0b g0a", nil)
				r.store.failWith(nil)
				r.put(c.keys)
				r.put("")
				r.wantObjects(c.objects)
				r.commit()
				r.wantCommit(r.next)
			})
		})
	}
}

func TestRebuildThatCannotKeepTheCompleteObject(t *testing.T) {
	withRig(t, func(r *rig) {
		r.interrupt("g0a g0a", nil)
		r.store.failHeads(errors.New("access denied"))
		r.put("- g0a")
		r.put("")
		r.wantObjects("a/0+0[1]")
		r.wantLog("kind=loss code=" + finding.ObjectReplaced)
	})
}

func TestRebuildWarnsOfDuplicates(t *testing.T) {
	withRig(t, func(r *rig) {
		r.interrupt("g0a g0a", func() { r.options.Identity = "other" })
		r.put("g0a g0a")
		r.wantLog("t-0 from offset 0 on may be stored twice")
		if got := r.tc.Losses(); len(got) != 1 || got[0].Code != finding.RecordsRepeated || got[0].Offsets.Last != 1 {
			t.Errorf("got the losses %+v", got)
		}
		r.wantObjects("a/0+0[0 1]") // the names happen to be the same
	})
	withRig(t, func(r *rig) {
		r.interrupt("g0a g0a g0a", nil)
		r.put("g0a g0b g0c")
		r.wantLog("depends on the clock")
		r.wantCommit(3)
	})
	withRig(t, func(r *rig) {
		r.group.MaxPlanBytes = 12 // a rotation fits, but not the list of its objects
		r.interrupt("g0a g0a g0a", nil)
		r.put("- g0a g0a")
		r.wantLog("or records were deleted")
	})
}

// The plan is stored data, so this example must never change. TestStoredPlanMetadata in actors/sink has the metadata
// that holds it.
func TestStoredPlanIsRebuilt(t *testing.T) {
	stored, err := base64.StdEncoding.DecodeString("AW7sm58KAAQAgLD9rI03CNAPBuPx0VkAehO3WAKU9uHPBg==")
	if err != nil {
		t.Fatal(err)
	}
	withRig(t, func(r *rig) {
		r.layout.period, r.options.Identity = 1000, "example"
		time.Sleep(time.Hour)
		r.start()
		connectors.CommitPlans(context.Background(), r.tc.Sink(),
			map[connectors.TopicPartition]connectors.Plan{part0(): {Offset: 12, Data: stored}})
		r.start()
		r.put("g0a - g0b g0a g0a g0a")
		r.wantObjects("a/946684800/0+12[12 15] a/946684801/0+16[16] b/946684800/0+13[14]")
		r.wantCommit(17)
		if r.tc.Logged("twice") > 0 {
			t.Error(r.tc.LogText())
		}
	})
}

func TestUnreadablePlanIsIgnored(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.FlushSize = 1
		r.start()
		connectors.CommitPlans(context.Background(), r.tc.Sink(),
			map[connectors.TopicPartition]connectors.Plan{part0(): {Offset: 5, Data: []byte{9, 9}}})
		r.start()
		r.put("g0a")
		r.wantLog("is ignored")
		r.wantLog("code=" + finding.RecordsRepeated)
		r.wantCommit(6)
	})
}

func TestOnePlanCoversManyRotations(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.FlushSize = 1
		commits := 0
		r.group.Intercept(func(map[connectors.TopicPartition]connectors.Plan) (bool, error) {
			commits++
			time.Sleep(time.Millisecond)
			return true, nil
		})
		r.start()
		r.put(strings.Repeat("g0a ", 1000))
		r.idle(time.Second)
		if r.wantCommit(1000); commits > 6 {
			t.Errorf("1000 rotations took %d commits", commits)
		}
	})
}

func TestPlanThatWouldNotFit(t *testing.T) {
	t.Run("many directories by the clock", func(t *testing.T) {
		withRig(t, func(r *rig) {
			r.layout.period = 1
			r.start()
			for range plan.MaxMarks + 1 {
				r.put("g0a")
				time.Sleep(time.Millisecond)
			}
			r.wantMetric("rotations_total plan_size", 1)
			r.start()
			r.put(strings.Repeat("g0a ", plan.MaxMarks))
			if r.wantCommit(plan.MaxMarks); len(r.store.snapshot()) != plan.MaxMarks {
				t.Errorf("%d objects", len(r.store.snapshot()))
			}
		})
	})
	t.Run("many directories by a field", func(t *testing.T) {
		withRig(t, func(r *rig) {
			var keys strings.Builder
			for i := range 1000 {
				fmt.Fprintf(&keys, "g0d%d ", i)
			}
			r.interrupt(keys.String(), nil)
			r.put(keys.String())
			r.wantMetric("rotations_total rebuild", 1)
			r.wantCommit(1000)
		})
	})
	t.Run("the broker refuses all plans", func(t *testing.T) {
		withRig(t, func(r *rig) {
			r.group.MaxPlanBytes, r.options.FlushSize = 1, 1
			r.start()
			r.put("g0a")
			r.wantLog("offset.metadata.max.bytes")
			r.wantLog("kind=risk code=" + finding.RepeatsPossible)
			r.put("g0a")
			r.wantWaiting()
			r.wantCommit(2)
		})
	})
}

func TestNoUploadWithoutAPlan(t *testing.T) {
	for name, c := range map[string]struct {
		commit error
		check  func(r *rig)
	}{
		"Kafka is unreachable": {errOutage, func(r *rig) {
			r.wantWaiting("cannot be committed", "no response")
			r.group.Intercept(nil)
			r.idle(time.Minute)
			r.wantWaiting()
			r.wantCommit(2)
		}},
		"the partition is lost, and never closed": {connectors.ErrTakenOver, func(r *rig) {
			r.wantMetric("pending_objects", 0)
			time.Sleep(fencedWait)
			if err := r.try("", ""); !errors.Is(err, connectors.ErrTakenOver) {
				r.t.Errorf("the task drops records and reports %v", err)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				r.options.FlushSize = 1
				r.group.Intercept(func(map[connectors.TopicPartition]connectors.Plan) (bool, error) {
					return false, c.commit
				})
				r.start()
				r.put("g0a")
				r.idle(30 * time.Second)
				r.put("g0a")
				r.wantCommit(0)
				r.wantObjects("")
				time.Sleep(time.Second)
				c.check(r)
			})
		})
	}
}

// The bad record precedes a cut. In the next rotation it would open an object with its own schema.
func TestRebuildKeepsABadRecordInItsRotation(t *testing.T) {
	withRig(t, func(r *rig) {
		r.prepare = reporting
		r.interrupt("g0a e0a g1a g1a", nil)
		r.put(strings.Join(strings.Fields("g0a e0a g1a g1a")[r.next:], " "))
		r.wantObjects("a/0+0[0] a/0+2[2 3]")
		r.wantCommit(4)
	})
}
