package manage

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/restapi"
)

// statusText returns the status of a connector. Each unit, the instance first, is written STATE, STATE:trace or
// STATE@run. A run that begins with "old" has the former configuration. Without runs there is no rollout.
func statusText(target string, tasks int, units ...string) string {
	status := restapi.ConnectorStatus{Name: "a", Type: "sink"}
	rollout := &cluster.Rollout{CaughtUp: true, Target: target, Tasks: tasks}
	for i, u := range units {
		rest, run, hasRun := strings.Cut(u, "@")
		state, trace, _ := strings.Cut(rest, ":")
		s := restapi.InstanceStatus{State: state, Trace: trace}
		if i == 0 {
			status.Connector = s
		} else {
			status.Tasks = append(status.Tasks, restapi.TaskStatus{ID: i - 1, InstanceStatus: s})
		}
		rollout.Units = append(rollout.Units,
			cluster.UnitRollout{Task: i - 1, Run: run, Current: hasRun && !strings.HasPrefix(run, "old")})
		if hasRun {
			status.Rollout = rollout
		}
	}
	text, _ := json.Marshal(status)
	return string(text)
}

func TestWaitJudgesOnlyNewStatuses(t *testing.T) {
	type steps = map[int]string // the status from a second on; -1 is before the request
	s := func(tasks int, units ...string) string { return statusText(running, tasks, units...) }
	const set, unreachable = "set a k=new", `{"health":"WAITING","cause":"unreachable","summary":"no route to db"}`
	for name, row := range map[string]struct {
		command string
		steps   steps
		more    map[string]string
		code    int
		want    string
	}{
		"a slow change breaks it": {command: set, code: 2, want: "changed; FAILED after 20s: no folder", steps: steps{
			-1: s(1, "RUNNING@1", "RUNNING@1"), 0: s(-1, "RUNNING@old", "RUNNING@old"),
			9: s(1, "RUNNING@2", "RUNNING@old"), 20: s(1, "RUNNING@2", "FAILED:no folder@2")}},
		"a slow change fixes it": {command: set, want: "changed; RUNNING after 12s", steps: steps{
			-1: s(1, "RUNNING@1", "FAILED:x@1"), 0: s(1, "RUNNING@2", "FAILED:x@old"), 12: s(1, "RUNNING@2", "RUNNING@2")}},
		"it fails the same way": {command: set, code: 2, want: "FAILED after 3s: x", steps: steps{
			-1: s(1, "RUNNING@1", "FAILED:x@1"), 0: s(1, "RUNNING@2", "FAILED:x@old"), 3: s(1, "RUNNING@2", "FAILED:x@2")}},
		"the instance fails": {command: set, code: 2, want: "FAILED after 0s: y", steps: steps{
			-1: s(1, "RUNNING@1", "RUNNING@1"), 0: s(-1, "FAILED:y@2", "RUNNING@old")}},
		"an added task fails": {command: set, code: 2, want: "FAILED after 5s", steps: steps{
			-1: s(1, "RUNNING@1", "RUNNING@1"), 0: s(2, "RUNNING@2", "RUNNING@2"),
			5: s(2, "RUNNING@2", "RUNNING@2", "FAILED:x@2")}},
		"a removed task had failed": {command: set, want: "RUNNING after 0s", steps: steps{
			-1: s(2, "RUNNING@1", "RUNNING@1", "FAILED:x@1"), 0: s(1, "RUNNING@2", "RUNNING@2", "FAILED:x@old")}},
		"the node has not read the change": {command: set, code: 2, want: "FAILED after 4s", steps: steps{
			-1: s(1, "RUNNING@1", "RUNNING@1"),
			0:  strings.Replace(s(1, "RUNNING@1", "RUNNING@1"), `"caught_up":true`, `"caught_up":false`, 1),
			4:  s(1, "RUNNING@2", "FAILED:x@2")}},
		"it fails on its first record": {command: set, code: 2, want: "FAILED after 4s", steps: steps{
			-1: s(1, "RUNNING@1", "RUNNING@1"), 0: s(1, "RUNNING@2", "RUNNING@2"), 4: s(1, "RUNNING@2", "FAILED:x@2")},
			more: map[string]string{"GET /connectors/a/lag": `{"partitions":[{"records":5}]}`,
				"GET /connectors?expand": `{"a":{"metrics":{"records":0}}}`}},
		"it keeps restarting": {command: set, code: 2, want: "still RESTARTING after 30s: x", steps: steps{
			-1: s(1, "RUNNING@1", "RUNNING@1"), 0: s(1, "RUNNING@2", "RESTARTING:x@2")}},
		"it cannot connect": {command: set, code: 2, want: "still WAITING after 30s: no route to db", steps: steps{
			-1: s(1, "RUNNING@1", "RUNNING@1"), 0: s(1, "RUNNING@2", "RUNNING@2")},
			more: map[string]string{"GET /connectors/a/explain": unreachable}},
		"it waits for a topic": {command: set, want: "RUNNING after 0s; WAITING: no topic", steps: steps{
			-1: s(1, "RUNNING@1", "RUNNING@1"), 0: s(1, "RUNNING@2", "RUNNING@2")},
			more: map[string]string{
				"GET /connectors/a/explain": `{"health":"WAITING","cause":"missing_topic","summary":"no topic"}`}},
		"its table is missing": {command: set, code: 2, want: "still WAITING after 30s: no table", steps: steps{
			-1: s(1, "RUNNING@1", "RUNNING@1"), 0: s(1, "RUNNING@2", "RUNNING@2")},
			more: map[string]string{
				"GET /connectors/a/explain": `{"type":"sink","health":"WAITING","cause":"not_found","summary":"no table"}`}},
		"it fails to join its group": {command: set, code: 2, want: "FAILED after 8s", steps: steps{
			-1: s(1, "RUNNING@1", "RUNNING@1"), 0: s(1, "RUNNING@2", "RUNNING@2"), 8: s(1, "RUNNING@2", "FAILED:x@2")},
			more: map[string]string{"GET /connectors/a/explain": `{"health":"RUNNING","healthy":true,"cause":"starting"}`}},
		"it is paused": {command: set, want: "changed; it stays PAUSED", steps: steps{
			-1: statusText(paused, 1, "PAUSED@1", "FAILED:x@1")}},

		"a restart fails late": {command: "restart a", code: 2, want: "restarted; FAILED after 9s", steps: steps{
			-1: s(1, "RUNNING@1", "RUNNING@1"), 9: s(1, "RUNNING@2", "FAILED:x@2")}},
		"only failed tasks restart": {command: "restart --failed", want: "restarted; RUNNING after 9s", steps: steps{
			-1: s(2, "RUNNING@1", "RUNNING@1", "FAILED:x@1"), 9: s(2, "RUNNING@1", "RUNNING@1", "RUNNING@2")}},
		"a paused one restarts": {command: "restart a", want: "restarted; PAUSED after 1s", steps: steps{
			-1: statusText(paused, 1, "PAUSED@1", "PAUSED@1"), 1: statusText(paused, 1, "PAUSED@2", "PAUSED@2")}},
		"pause waits for the tasks": {command: "pause a", want: "paused; PAUSED after 5s", steps: steps{
			-1: s(1, "RUNNING@1", "RUNNING@1"), 0: s(1, "PAUSED@1", "RUNNING@1"), 5: s(1, "PAUSED@1", "PAUSED@1")}},
		"stop ends a failure": {command: "stop a", want: "stopped; STOPPED after 5s", steps: steps{
			-1: s(1, "FAILED:x@1", "FAILED:x@1"), 5: s(0, "STOPPED@1")}},

		"without runs, a change breaks it": {command: set, code: 2, want: "FAILED after 6s", steps: steps{
			-1: s(1, "RUNNING", "RUNNING"), 6: s(1, "RUNNING", "FAILED:x")}},
		"without runs, a slow change fixes it": {command: set, want: "RUNNING after 20s", steps: steps{
			-1: s(1, "RUNNING", "FAILED:x"), 20: s(1, "RUNNING", "RUNNING")}},
		"without runs, it stays failed": {command: set, code: 2, want: "still FAILED after 30s: x", steps: steps{
			-1: s(1, "RUNNING", "FAILED:x")}},
		"without runs, no change shows": {command: set, want: "RUNNING after 7s", steps: steps{
			-1: s(1, "RUNNING", "RUNNING")}},
		"without runs, a restart shows": {command: set, want: "RUNNING after 2s", steps: steps{
			-1: s(1, "RUNNING", "RUNNING"), 1: s(1, "UNASSIGNED", "UNASSIGNED"), 2: s(1, "RUNNING", "RUNNING")}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &fakeNode{responses: map[string]string{"GET /connectors": `["a"]`, "POST /config/check": `{}`,
					"GET /connectors/a/config": `{"connector.class":"C","k":"old"}`}}
				start := time.Now()
				n.respond = func(request string) string {
					if request != "GET /connectors/a/status" {
						return row.more[request]
					}
					for second := int(time.Since(start).Seconds()); second >= 0 && len(n.writes) > 0; second-- {
						if text, ok := row.steps[second]; ok {
							return text
						}
					}
					return row.steps[-1]
				}
				n.expect(t, row.command, row.code, row.want)
			})
		})
	}
}
