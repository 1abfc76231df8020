package engine

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/connectors/internal/format"
	"github.com/troupeio/troupe/connectors/internal/spool"
)

func budget(bytes int64) func(*connectortest.Context) {
	return func(tc *connectortest.Context) { tc.MemoryLimit = bytes }
}

// fill puts batches until the task refuses one, and returns that error.
func (r *rig) fill(keys, value string) error {
	for range 10_000 {
		if err := r.try(keys, value); err != nil {
			return err
		}
	}
	return errors.New("the task takes records without a limit")
}

func TestOutageBoundsTheBacklog(t *testing.T) {
	for name, value := range map[string]string{"small objects": "", "large objects": strings.Repeat(" ", 1<<20)} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				r.options.FlushSize, r.options.Pause = 1, 5*time.Second
				r.start()
				r.store.failWith(errOutage)
				if err := r.fill("g0a", value); !connectors.IsRetriable(err) ||
					!strings.Contains(err.Error(), "paused until uploads finish") {
					t.Fatal(err)
				}
				if held := r.metric("memory_bytes"); held > backlogBytes*5/4 || r.next > backlogObjects {
					t.Errorf("the task holds %d records in %v bytes", r.next, held)
				}
				r.idle(time.Minute)
				r.wantWaiting("no response")
				r.wantCommit(0)
				r.store.failWith(nil)
				r.idle(r.options.Pause)
				r.wantWaiting()
				r.wantCommit(r.next)
				r.wantMetric("uploads_total", float64(r.next))
				r.wantMetric("memory_bytes", 0)
			})
		})
	}
}

func TestDeniedUploadFailsTheTask(t *testing.T) {
	withRig(t, func(r *rig) {
		denied := connectors.ConfigError("denied")
		r.options.FlushSize = 1
		r.start()
		r.store.failWith(denied)
		r.put("g0a")
		if len(r.tc.Woken()) == 0 {
			t.Error("the task has not asked for a Put")
		}
		if err := r.try("", ""); !errors.Is(err, denied) {
			t.Errorf("Put returns %v", err)
		}
		r.wantCommit(0)
	})
}

func TestUploadsRunConcurrentlyAndEndBeforeARevocation(t *testing.T) {
	withRig(t, func(r *rig) {
		var started atomic.Int64
		r.store.inject(func(context.Context, string, string) error {
			started.Add(1)
			time.Sleep(time.Second)
			return nil
		})
		r.options.FlushSize = 12
		r.start()
		r.put("g0a g0b g0c g0d g0e g0f g0g g0h g0i g0j g0k g0l")
		if r.wantCommit(0); started.Load() != concurrentUploads {
			t.Errorf("%d uploads are in flight", started.Load())
		}
		r.tc.SetClosing(part0())
		r.wantCommit(12)
	})
}

// The worker calls PreCommit twice before it closes a partition with open records.
func TestRevocationWaitsOnceForSlowUploads(t *testing.T) {
	withRig(t, func(r *rig) {
		r.store.inject(func(ctx context.Context, _, _ string) error {
			<-ctx.Done()
			return ctx.Err()
		})
		r.options.FlushSize = 2
		r.start()
		r.put("g0a g0a g0a")
		r.tc.SetClosing(part0())
		begun := time.Now()
		r.wantCommit(0)
		if r.wantCommit(0); time.Since(begun) != commitWait {
			t.Errorf("the revocation took %s", time.Since(begun))
		}
	})
}

func TestTags(t *testing.T) {
	for _, ignore := range []bool{false, true} {
		withRig(t, func(r *rig) {
			r.options.FlushSize, r.options.IgnoreTagErrors, r.layout.keys = 2, ignore, true
			r.options.Tags = func(first, last, records int64) []Tag {
				return []Tag{{Key: "k", Value: fmt.Sprint(first, last, records)}}
			}
			r.start()
			r.put("- g0a - g0a")
			if got := fmt.Sprint(r.store.tags); got != "map[a/0+1:[{k 1 3 2}]]" {
				t.Errorf("tags: %s", got)
			}
			r.store.inject(func(_ context.Context, operation, _ string) error {
				if operation == "tag" {
					return connectors.ConfigError("denied")
				}
				return nil
			})
			r.put("g0a g0a")
			if err := r.try("", ""); (err == nil) != ignore {
				t.Errorf("with ignore=%v, Put returns %v", ignore, err)
			}
			r.wantCommit(map[bool]int64{false: 4, true: 6}[ignore])
		})
	}
}

func TestOverwrittenObjectsKeepTheirOrder(t *testing.T) {
	withRig(t, func(r *rig) {
		var calls atomic.Int64
		r.store.inject(func(context.Context, string, string) error {
			if calls.Add(1) == 1 {
				time.Sleep(time.Minute)
			}
			return nil
		})
		r.layout.overwrite, r.layout.perObject, r.options.CutAtCommit = true, 2, true
		r.start()
		r.put("g0a g0a g0a g0a") // two objects with one name
		r.commit()
		r.put("g0b g0b")
		r.commit()
		r.idle(time.Minute)
		r.wantObjects("a/0+[3] b/0+[5]")
	})
}

func TestSpillKeepsTheBudget(t *testing.T) {
	for name, container := range map[string]format.Container{"plain": nil, "encoded": format.Plain{Header: " "}} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				const limit, rounds = 256 << 10, 1000
				value := strings.Repeat(" ", 1000)
				r.options.FlushSize, r.layout.container, r.prepare = 3*rounds, container, budget(limit)
				r.start()
				for range rounds - 1 {
					r.must(r.try("g0a g0b g0a", value))
					if held, _ := r.tc.Reserved(); held > limit {
						t.Fatalf("the task holds %d bytes", held)
					}
				}
				r.wantObjects("")
				r.must(r.try("g0a g0b g0a", value))
				var a, b []int
				for i := 0; i < 3*rounds; i += 3 {
					a, b = append(a, i, i+2), append(b, i+1)
				}
				r.wantObjects(fmt.Sprint("a/0+0", a, " b/0+1", b))
				if _, peak := r.tc.Reserved(); peak > limit+3*heapFactor*stageStep || len(r.disk.bytes) > 0 {
					t.Errorf("the peak is %d bytes, and the spill file keeps %d", peak, len(r.disk.bytes))
				}
			})
		})
	}
}

func TestFullDiskPausesReading(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.Limits.Age, r.layout.container = time.Minute, format.Plain{Header: " "}
		r.disk.limit, r.prepare = 4<<20, budget(64<<10)
		r.start()
		value := strings.Repeat(" ", 10_000)
		if err := r.fill("g0a g0b g0c", value); !connectors.IsRetriable(err) {
			t.Fatal(err)
		}
		r.wantWaiting("is full", budgetSetting, "Free space")
		r.wantObjects("")
		// The rotation frees the disk, although its encoded files find no space there.
		r.idle(time.Minute)
		r.idle(time.Second)
		r.wantCommit(r.next)
		r.must(r.try("g0a", value))
		r.wantWaiting()
	})
}

func TestFullDiskDoesNotPreventTheCutOfACommit(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.CutAtCommit, r.disk.limit, r.prepare = true, 1, budget(4<<10)
		r.start()
		r.must(r.try("g0a", strings.Repeat(" ", 10_000)))
		for begun := time.Now(); r.try("g0a", "") != nil; {
			if time.Since(begun) > 2*slowCommits {
				t.Fatal("the task is stuck")
			}
		}
		r.wantObjects("a/0+0[0]")
	})
}

func TestMissingSpillDirectoryFailsTheTask(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "missing")
	withRig(t, func(r *rig) {
		r.prepare = func(tc *connectortest.Context) { tc.MemoryLimit, tc.SpillPath = 1, dir }
		r.start()
		r.task.spillFile = spool.Unlinked
		err := r.try("g0a", "")
		if connectors.ClassOf(err) != connectors.Configuration || !strings.Contains(err.Error(), dir) {
			t.Errorf("got %v", err)
		}
	})
}
