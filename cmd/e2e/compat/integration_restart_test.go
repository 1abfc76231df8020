package compat

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/connectors/probe"
	"github.com/troupeio/troupe/internal/testrig/watch"
)

// The files integration_* have Kafka Connect's integration tests, a row each, under the names
// that they have there. The probe's connectors stand in for Kafka's monitorable ones.

// glance is how long a poll within a wait looks for more records.
const glance = 20 * time.Millisecond

// integrationSystem starts a cluster that commits often.
func integrationSystem(t *testing.T, nodes int, extra ...string) *harness.Scenario {
	t.Helper()
	const converter = "org.apache.kafka.connect.storage.StringConverter"
	return startSystem(t, nodes, append([]string{"key.converter", converter, "value.converter", converter, "offset.flush.interval.ms", "100"}, extra...)...)
}

// TestIntegration has the rows that share one node.
func TestIntegration(t *testing.T) {
	harness.Parallel(t)
	// Some rows wait until a task that blocks in stop is abandoned.
	s := integrationSystem(t, 1, "task.shutdown.graceful.timeout.ms", "5000")
	harness.CreateTopic(t, s.Addr, s.Group, 1)
	t.Run("Errors", func(t *testing.T) { harness.RunConcurrently(t, s, errorHandlingRows()) })
	t.Run("Offsets", func(t *testing.T) { harness.RunConcurrently(t, s, offsetsAPIRows()) })
	t.Run("Restart", func(t *testing.T) { harness.RunConcurrently(t, s, restartAPIRows()) })
}

// halt stops a connector and waits until it has no tasks.
func halt(s *harness.Scenario, name string) {
	s.T.Helper()
	s.Any().Request(204, "PUT", harness.ConnectorPath(name)+"/stop", nil)
	s.Everywhere(name, "STOPPED")
}

// restartCase is a connector of two tasks, of which some parts fail at their first start.
type restartCase struct {
	fault []string
	state string
}

const allRunning, allRestarting = "RUNNING RUNNING RUNNING", "RESTARTING RESTARTING RESTARTING"

// restart asks for a restart. answer has the states in the response, or nothing for 204; after has
// those at the end; starts says how often the connector and each task have started well by then.
func (c restartCase) restart(onlyFailed, includeTasks bool, answer, after string, starts [3]int) func(*harness.Scenario) {
	return func(s *harness.Scenario) {
		t, name, journal := s.T, harness.Unique("restart"), filepath.Join(s.T.TempDir(), "journal")
		s.Any().Put(name, harness.With(harness.Pairs(c.fault), "connector.class", "ProbeSource", "tasks.max", "2", "topic", s.Group, "limit", "1", "journal.file", journal))
		s.Everywhere(name, c.state)
		statuses := s.Statuses()
		// The tasks' plugins say themselves when they start. Of the connector the status topic does.
		said := func(state string) (n int) {
			statuses.Poll(glance)
			for _, rec := range statuses.Records {
				if string(rec.Key) == "status-connector-"+name && strings.Contains(string(rec.Value), `"state":"`+state+`"`) {
					n++
				}
			}
			return n
		}
		waitSaid := func(state string) {
			harness.Eventually(t, func() string {
				if said(state) == 0 {
					return "the status topic does not have " + state
				}
				return ""
			})
		}
		waitSaid(strings.Fields(c.state)[0]) // a node writes only the newest of the states that wait
		wrongStarts := func() string {
			got := [3]int{said("RUNNING")}
			for _, line := range harness.FileLines(journal) {
				var e probe.JournalEntry
				if json.Unmarshal([]byte(line), &e) == nil && e.Did == probe.DidStart {
					got[1+e.Task]++
				}
			}
			if got != starts {
				return fmt.Sprintf("the connector and its tasks have started %v times, want %v", got, starts)
			}
			return ""
		}

		asked, status := s.Nodes[0], s.Any().Request(200, "GET", harness.ConnectorPath(name)+"/status", nil)
		if len(s.Nodes) > 1 { // one that runs nothing of it
			asked = s.Nodes[slices.IndexFunc(s.Nodes, func(n *harness.Node) bool {
				return !strings.Contains(status, n.URL[strings.LastIndex(n.URL, ":"):]+`"`)
			})]
		}
		path := fmt.Sprintf("%s/restart?onlyFailed=%t&includeTasks=%t", harness.ConnectorPath(name), onlyFailed, includeTasks)
		var got watch.Status
		if answer == "" {
			asked.Request(204, "POST", path, nil)
		} else if err := json.Unmarshal([]byte(asked.Request(202, "POST", path, nil)), &got); err != nil || got.String() != answer {
			t.Errorf("the answer has %q (%v), want %q", got, err, answer)
		}
		harness.Eventually(t, wrongStarts)
		s.Everywhere(name, after)
		// The stop follows the restart in the config topic: no start is still to come after it.
		halt(s, name)
		waitSaid("STOPPED")
		if wrong := wrongStarts(); wrong != "" {
			t.Error(wrong)
		}
		deleteConnector(s, name)
	}
}

func restartUnknown(queries ...string) func(*harness.Scenario) {
	return func(s *harness.Scenario) {
		for _, q := range queries {
			s.Any().Request(404, "POST", harness.ConnectorPath("unknown")+"/restart"+q, nil)
		}
	}
}

// restartAPIRows are the rows of ConnectorRestartApiIntegrationTest for one node.
func restartAPIRows() []harness.ScenarioRow {
	var (
		running   = restartCase{nil, allRunning}
		connector = restartCase{[]string{"fault", "error", "fault.in", "connectorStart"}, "FAILED"}
		tasks     = restartCase{[]string{"fault", "error", "fault.in", "start"}, "RUNNING FAILED FAILED"}
		oneTask   = restartCase{[]string{"fault", "error", "fault.in", "start", "fault.task", "1"}, "RUNNING RUNNING FAILED"}
	)
	return []harness.ScenarioRow{
		{Name: "testRestartUnknownConnectorNoParams", Run: restartUnknown("")},
		{Name: "testRestartUnknownConnector", Run: restartUnknown("?onlyFailed=false&includeTasks=false", "?onlyFailed=false&includeTasks=true", "?onlyFailed=true&includeTasks=false", "?onlyFailed=true&includeTasks=true")},
		{Name: "testRunningConnectorAndTasksRestartOnlyConnector", Run: running.restart(false, false, "", allRunning, [3]int{2, 1, 1})},
		{Name: "testRunningConnectorAndTasksRestartBothConnectorAndTasks", Run: running.restart(false, true, allRestarting, allRunning, [3]int{2, 2, 2})},
		{Name: "testRunningConnectorAndTasksRestartOnlyFailedConnectorNoop", Run: running.restart(true, false, allRunning, allRunning, [3]int{1, 1, 1})},
		{Name: "testRunningConnectorAndTasksRestartBothConnectorAndTasksNoop", Run: running.restart(true, true, allRunning, allRunning, [3]int{1, 1, 1})},
		{Name: "testFailedConnectorRestartOnlyConnector", Run: connector.restart(false, false, "", allRunning, [3]int{1, 1, 1})},
		{Name: "testFailedConnectorRestartBothConnectorAndTasks", Run: connector.restart(false, true, "RESTARTING", allRunning, [3]int{1, 1, 1})},
		{Name: "testFailedConnectorRestartOnlyFailedConnectorAndTasks", Run: connector.restart(true, true, "RESTARTING", allRunning, [3]int{1, 1, 1})},
		{Name: "testFailedTasksRestartOnlyConnector", Run: tasks.restart(false, false, "", tasks.state, [3]int{2, 0, 0})},
		{Name: "testFailedTasksRestartOnlyTasks", Run: tasks.restart(true, true, "RUNNING RESTARTING RESTARTING", allRunning, [3]int{1, 1, 1})},
		{Name: "testFailedTasksRestartWithoutIncludeTasksNoop", Run: tasks.restart(true, false, tasks.state, tasks.state, [3]int{1, 0, 0})},
		{Name: "testFailedTasksRestartBothConnectorAndTasks", Run: tasks.restart(false, true, allRestarting, allRunning, [3]int{2, 1, 1})},
		{Name: "testOneFailedTasksRestartOnlyOneTasks", Run: oneTask.restart(true, true, "RUNNING RUNNING RESTARTING", allRunning, [3]int{1, 1, 1})},
	}
}

// TestIntegrationRestartMultiWorker has the rows of ConnectorRestartApiIntegrationTest for four nodes.
func TestIntegrationRestartMultiWorker(t *testing.T) {
	harness.Parallel(t)
	running := restartCase{nil, allRunning}
	s := integrationSystem(t, 4)
	harness.CreateTopic(t, s.Addr, s.Group, 1)
	harness.RunScenarios(t, s, []harness.ScenarioRow{
		{Name: "testMultiWorkerRestartOnlyConnector", Run: running.restart(false, false, "", allRunning, [3]int{2, 1, 1})},
		{Name: "testMultiWorkerRestartBothConnectorAndTasks", Run: running.restart(false, true, allRestarting, allRunning, [3]int{2, 2, 2})},
	})
}
