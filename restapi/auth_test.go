package restapi

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/troupeio/troupe/cluster/workerconfig"
)

func TestLimitsFollowTheWorkerSettings(t *testing.T) {
	secrets := t.TempDir()
	for setting, logsIn := range map[string]bool{"sasl.mechanism": true, "producer.sasl.mechanism": true,
		"client.id": false} {
		s, problems := workerconfig.Parse(workerconfig.Standalone, map[string]string{setting: "PLAIN",
			"bootstrap.servers": "kafka:9092", "offset.storage.file.filename": "offsets",
			"key.converter": "StringConverter", "value.converter": "StringConverter",
			"connector.allowed.read.paths": secrets, "rest.roles.provider.prefixes": "file:" + secrets + "/"})
		if problems != nil {
			t.Fatal(problems)
		}
		o, problems := Configure(s, "", slog.New(slog.DiscardHandler))
		if problems != nil || o.Limits.WorkerLogsIn != logsIn || !slices.Contains(o.Limits.SecretFolders, secrets) {
			t.Errorf("with %s: %+v, %v", setting, o.Limits, problems)
		}
	}
}
