package engine

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
)

// startAgain writes two objects, and an hour later starts a task without a committed offset.
func (r *rig) startAgain() {
	r.options.FlushSize = 2
	r.start()
	r.put("g0a g0a g0a g0a")
	r.wantCommit(4)
	time.Sleep(time.Hour)
	r.stop()
	r.task, r.group, r.options.FlushSize = nil, connectortest.Group{}, 1
	r.start()
}

func TestRecreatedTopicOverwritesNothing(t *testing.T) {
	withRig(t, func(r *rig) {
		r.startAgain()
		r.produced = time.Now()
		r.store.failHeads(connectors.Retriable(errors.New("status 503")))
		r.put("g0a g0a g0a")
		r.wantWaiting("status 503")
		r.store.failHeads(nil)
		time.Sleep(time.Second)
		for range 2 { // the second task rebuilds the stored plan
			err := r.try("", "")
			if connectors.ClassOf(err) != connectors.Configuration || !strings.Contains(err.Error(), `"a/0+0"`) {
				t.Fatalf("the task failed with %v", err)
			}
			r.wantObjects("a/0+0[0 1] a/0+2[2 3]")
			r.wantCommit(0)
			r.start()
			_ = r.try("g0a g0a g0a", "") // the failure can arrive with the next batch
		}
		clear(r.store.objects)
		r.start()
		r.put("g0a g0a g0a")
		r.wantObjects("a/0+0[0] a/0+1[1] a/0+2[2]")
	})
}

func TestRecreatedTopicBeginsWithATombstone(t *testing.T) {
	withRig(t, func(r *rig) {
		r.options.FlushSize = 1
		r.start()
		r.put("t0a g0a")
		time.Sleep(time.Hour)
		r.stop()
		r.task, r.group, r.produced = nil, connectortest.Group{}, time.Now()
		r.start()
		r.put("t0a g0a g0a")
		if err := r.try("", ""); err == nil || !strings.Contains(err.Error(), `"a/0+1"`) {
			t.Errorf("the task failed with %v", err)
		}
		r.wantObjects("a/0+1[1]")
	})
}

func TestFirstObjectIsOverwrittenWithoutProof(t *testing.T) {
	for name, prepare := range map[string]func(r *rig){
		"an offset reset":           func(r *rig) { r.produced = time.Now().Add(-2 * time.Hour) },
		"a producer's fast clock":   func(r *rig) { r.produced = time.Now().Add(-time.Hour + clockSkew) },
		"a timestamp in the future": func(r *rig) { r.produced = time.Now().Add(time.Hour) },
		"a role that may only write": func(r *rig) {
			r.produced = time.Now()
			r.store.failHeads(connectors.ConfigError("status 403"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRig(t, func(r *rig) {
				r.startAgain()
				prepare(r)
				r.put("g0a g0a g0a")
				r.wantCommit(3)
				r.wantObjects("a/0+0[0] a/0+1[1] a/0+2[2]")
			})
		})
	}
}
