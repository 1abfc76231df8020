package decide

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/cluster/assign"
	"github.com/troupeio/troupe/cluster/group"
)

// restart replaces the processes of these nodes. Each new process reports how the previous one ended, unless end is
// empty. If the leader is among them, its memory and its sightings are lost.
func (s *scene) restart(end group.End, nodes ...string) {
	for _, node := range nodes {
		if s.member(node) == s.leader() {
			s.memory, s.in.Sightings = Memory{}, NewSightings(false)
		}
		s.die(node)
		if end == "" {
			s.join(node)
		} else {
			s.revive(node, end)
		}
		s.peers[len(s.peers)-1].Since = s.now.UnixMilli()
	}
}

// TestAllNodesRestart checks which deaths count when no process has survived to observe them.
func TestAllNodesRestart(t *testing.T) {
	const late, early = shortLife + time.Second, shortLife / 2
	both := []string{"a", "b"}
	for name, row := range map[string]struct {
		nodes     []string
		after     time.Duration // from the task's start to the start of the next processes
		end       group.End
		suspected bool
	}{
		"early exit":            {both, early, group.Killed, true},
		"late kill":             {both, late, group.Killed, false},
		"late crash":            {both, late, group.Crashed, true},
		"crash past the window": {both, 2 * time.Minute, group.Crashed, false},
		"power cut":             {both, early, group.Rebooted, false},
		"graceful stop":         {both, early, group.Ended, false},
		"no state directory":    {both, early, "", false},
		"single worker":         {[]string{"a"}, early, group.Killed, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, u := newScene(t, row.nodes...), taskUnit("x", 0)
				s.now = time.Now()
				s.connector("x", 1)
				s.look()
				s.now = s.now.Add(row.after)
				s.restart(row.end, row.nodes...)
				s.look()
				if e := s.log[u]; e.State != assign.Assigned || len(short(e.Deaths)) > 0 != row.suspected {
					t.Errorf("want it assigned, and suspected=%v: %+v", row.suspected, e)
				}
			})
		})
	}
}

// TestAllNodesCrash crashes every node with a task of the same connector. One report each is enough.
func TestAllNodesCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, "a", "b", "c")
		s.now = time.Now()
		s.connector("x", 6)
		s.connector("killer", 3)
		s.look()
		s.now = s.now.Add(time.Second)
		s.restart(group.Crashed, "a", "b", "c")
		for i := range 3 {
			u := taskUnit("killer", i)
			at := slices.IndexFunc(s.peers, func(p group.Peer) bool { return p.ID == s.log[u].Node })
			s.peers[at].Lives[0].Task = u.String()
		}
		s.look()
		for u, e := range s.log {
			if guilty := u.Connector == "killer" && u.Task >= 0; guilty && e.State != assign.Quarantined ||
				!guilty && (e.State != assign.Assigned || len(e.Deaths) > 0) {
				t.Errorf("%s: %+v", u, e)
			}
		}
	})
}

// TestKillersWithRestarts runs tasks that exit their process, on three nodes that a service manager restarts
// immediately. All of them are quarantined after a bounded number of deaths, and no other unit is.
func TestKillersWithRestarts(t *testing.T) {
	for killers, most := range map[int]int{
		1: maxDeaths,
		2: 2*maxDeaths + 1, // the surviving leader sees other nodes die too, and needs more proof
		3: 3 * maxDeaths,
	} {
		t.Run(fmt.Sprint(killers), func(t *testing.T) {
			t.Parallel()
			for seed := range seedsOf(60) {
				synctest.Test(t, func(t *testing.T) {
					s, deaths := runKillers(t, seed, killers)
					if deaths > most {
						t.Errorf("seed %d: %d deaths", seed, deaths)
					}
					for u, e := range s.log {
						if e.State == assign.Quarantined != isKiller(u) {
							t.Errorf("seed %d: %s: %+v", seed, u, e)
						}
					}
				})
			}
		})
	}
}

func isKiller(u assign.Unit) bool { return u.Connector[0] == 'k' && u.Task >= 0 }

// runKillers simulates the minute after the creation of the killers, and returns the number of deaths.
func runKillers(t *testing.T, seed uint64, killers int) (s *scene, deaths int) {
	const step, rejoin = 100 * time.Millisecond, 400 * time.Millisecond
	draw := rand.New(rand.NewPCG(seed, 2)) //nolint:gosec // the same in each run
	s = newScene(t, "a", "b", "c")
	s.now, s.in.Settle = time.Now(), 1500*time.Millisecond
	for i := range 3 + seed%6 {
		s.connector(fmt.Sprint("x", i), 1)
	}
	s.look()
	time.Sleep(time.Hour)
	for i := range killers {
		s.connector(fmt.Sprint("killer", i), 1)
	}
	exits := make(map[int64]time.Time) // by epoch
	var dead []string
	var lastDeath time.Time
	for range time.Minute / step {
		time.Sleep(step)
		s.now = time.Now()
		for i := range killers {
			e := s.log[taskUnit(fmt.Sprint("killer", i), 0)]
			if e.State != assign.Assigned || slices.Contains(dead, e.Node) {
				continue
			}
			if at, ok := exits[e.Offset]; !ok {
				exits[e.Offset] = s.now.Add(time.Second + time.Duration(draw.IntN(3))*step)
			} else if !s.now.Before(at) {
				dead, lastDeath = append(dead, e.Node), s.now
				deaths++
			}
		}
		if len(dead) > 0 {
			if s.now.Sub(lastDeath) < rejoin {
				continue // the group is rebalancing
			}
			s.restart(group.Killed, dead...)
			dead, s.in.Sightings.StableSince = nil, s.now
		}
		s.look()
		for u, e := range s.log {
			if e.State == assign.Revoking {
				s.acked[u] = e.Epoch
			}
		}
	}
	return s, deaths
}

// TestTrialOnAnotherNode checks that a unit's third start is not on the node that died with it twice, although that
// node has the least work, and that a drain moves the unit during the trial but an imbalance does not.
func TestTrialOnAnotherNode(t *testing.T) {
	s, u := newScene(t, "a"), taskUnit("killer", 0)
	s.connector("x", 1)
	s.look()
	s.join("b")
	s.connector("killer", 1)
	died := assign.Death{Node: "b", Boot: "b0", At: s.now.Add(-time.Minute).UnixMilli(), Lived: 1000}
	s.log[u] = assign.Entry{Record: assign.Record{State: assign.Waiting, Config: s.configs.Snapshot().Offset(),
		Deaths: []assign.Death{died, died}}}
	for range 2 {
		if s.look(); s.state(u) != assign.Assigned || s.log[u].Node != "a" {
			t.Fatalf("want it on trial on a: %+v", s.log[u])
		}
	}
	s.drains["a"] = assign.NodeRecord{Drain: assign.DrainNode}
	if s.look(); s.state(u) != assign.Revoking {
		t.Errorf("the drain does not move it: %+v", s.log[u])
	}
}

// TestRestartAfterCrashReport checks that a restart over REST lifts a quarantine for good, although the node still
// reports the crash that caused it.
func TestRestartAfterCrashReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, u := newScene(t, "a", "b", "c"), taskUnit("killer", 0)
		s.now = time.Now()
		s.drains["a"] = assign.NodeRecord{Drain: assign.DrainNode} // the leader survives
		s.connector("killer", 1)
		s.look()
		s.now = s.now.Add(time.Second)
		s.restart(group.Crashed, s.log[u].Node)
		s.peers[len(s.peers)-1].Lives[0].Task = u.String()
		if s.look(); s.state(u) != assign.Quarantined {
			t.Fatalf("before the restart: %+v", s.log[u])
		}
		delete(s.log, u) // the coordinator removes the record on a restart
		s.balance()
		if e := s.log[u]; e.State != assign.Assigned || len(e.Deaths) > 0 {
			t.Errorf("after the restart: %+v", e)
		}
	})
}
