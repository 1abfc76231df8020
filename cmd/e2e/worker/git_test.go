package worker

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
)

// TestConnectorsInGit follows docs/git.md with a standalone worker, which reads its first connector from YAML.
func TestConnectorsInGit(t *testing.T) {
	harness.Parallel(t)
	broker, topic, dir := harness.EmbeddedBroker(t), harness.Unique("git"), t.TempDir()
	s := &session{t: t, dir: dir, replace: strings.NewReplacer("TOPIC", topic)}
	const source = "name: source\nconnector.class: FileStreamSource\nfile: \"in\"\ntopic: TOPIC\ntasks.max: \"1\"\n"
	sink := func(file, state string) {
		s.write("sink.yaml", `apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaConnector
metadata: {name: TOPIC}
spec:
  class: FileStreamSink
  tasksMax: 1
  state: `+state+"\n  config: {topics: TOPIC, file: "+file+"}\n")
	}
	s.write("source.yaml", source)
	s.write("in", "one\n")
	props := harness.DistributedProps(t, broker, "offset.storage.file.filename", "offsets",
		"key.converter", "StringConverter", "value.converter", "StringConverter")
	w := harness.LaunchAs(t, kafkatest.ProcessSpec{Dir: dir}, "standalone", props, "source.yaml")
	w.WaitReady()
	s.env = []string{"TROUPE_URL=" + w.URL}
	s.run(securedRun{line: "ls source", want: `source +source +[A-Z]+ +1/1`, poll: true})

	s.write("typo.txt", source+"batch.sise: 5\n")
	s.run(securedRun{line: "validate --offline typo.txt", want: `1 warning(?s:.*)did you mean batch.size`})
	s.run(securedRun{line: "validate --strict typo.txt", code: 2, want: `did you mean batch.size`})
	s.write("typo.txt", strings.Replace(source, "FileStream", "Filestream", 1))
	s.run(securedRun{line: "validate --offline typo.txt", code: 2, want: `did you mean FileStreamSource`})

	sink("007", "running")
	s.run(securedRun{line: "apply .", want: `TOPIC  created; RUNNING after .*\n1 connector as in the files`})
	harness.WaitFile(t, filepath.Join(dir, "007"), []string{"one"})

	sink("missing/out", "running")
	s.run(securedRun{line: "apply .", code: 2, want: `TOPIC  changed; FAILED after .*missing/out`})
	s.run(securedRun{line: "apply .", code: 2, want: `TOPIC  unchanged; FAILED`})
	s.run(securedRun{line: "restart TOPIC", code: 2, want: `TOPIC  restarted; FAILED after`})
	s.run(securedRun{line: "set TOPIC file=007", want: `TOPIC  changed; RUNNING after`})
	s.run(securedRun{line: "set TOPIC errors.tolerance=some", code: 2, want: `not valid, and left as it is`})

	sink("later", "paused")
	s.run(securedRun{line: "diff .", code: 2, want: `file  007 -> later\n    \(state\)  RUNNING -> PAUSED`})
	s.run(securedRun{line: "apply .", want: `changed and paused; PAUSED`})
	harness.AppendLines(t, filepath.Join(dir, "in"), "two")
	sink("later", "running")
	s.run(securedRun{line: "apply .", want: `resumed; RUNNING`})
	harness.AppendLines(t, filepath.Join(dir, "in"), "three")
	harness.Eventually(t, func() string {
		// The tasks of the former configuration may resume for a moment before they are replaced.
		got := append(harness.FileLines(filepath.Join(dir, "007")), harness.FileLines(filepath.Join(dir, "later"))...)
		if lines := strings.Join(got, " "); lines != "one two three" {
			return "the files have " + lines
		}
		return ""
	})

	s.run(securedRun{line: "diff source.yaml", want: `\? TOPIC  is in no file`})
	s.run(securedRun{line: "diff source.yaml --prune *", code: 2, want: `- TOPIC\n`})
	s.run(securedRun{line: "apply source.yaml --prune *", want: `TOPIC  deleted`})
	s.run(securedRun{line: "ls -o name", want: `^source\n$`})
}
