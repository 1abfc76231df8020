package worker

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/awstest"
	"github.com/troupeio/troupe/internal/testrig/tier"
	"github.com/troupeio/troupe/internal/testrig/vaulttest"
)

// TestSecretStores follows sinks that insert a secret into each record through a rotation and an outage.
// It is not parallel, because it sets the AWS SDK's environment.
func TestSecretStores(t *testing.T) {
	vault, aws := vaulttest.Start(t), awstest.Start(t)
	broker, dir, topic := harness.EmbeddedBroker(t), t.TempDir(), harness.Unique("secrets")
	file := filepath.Join(dir, "secrets.properties")
	store := func(value string) {
		vault.Put("db", map[string]any{"password": value})
		aws.Put("db", `{"password":"`+value+`"}`)
		if err := os.WriteFile(file, []byte("password="+value), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	store("s3cret-one")
	vault.Put("other", map[string]any{"password": "s3cret-one", "unused": "a"})
	vault.Put("db-file", map[string]any{"path": filepath.Join(dir, "missing", "s3cret")})
	w := harness.StartWorker(t, harness.DistributedProps(t, broker, "config.providers", "vault,aws,file",
		"key.converter", "StringConverter", "value.converter", "StringConverter",
		"config.providers.file.class", "File", "config.providers.file.param.refresh.interval.ms", "1000",
		"config.providers.vault.class", "troupe.secrets.VaultConfigProvider",
		"config.providers.vault.param.address", vault.URL, "config.providers.vault.param.token", vaulttest.RootToken,
		"config.providers.vault.param.refresh.interval.ms", "1000", "config.providers.vault.param.request.timeout.ms", "60000",
		"config.providers.aws.class", "AwsSecretsManager",
		"config.providers.aws.param.refresh.interval.ms", "1000", "config.providers.aws.param.request.timeout.ms", "60000"))

	rotated := []string{"vault", "aws", "file"}
	references := map[string]string{"vault": "${vault:secret/db:password}", "aws": "${aws:db:password}",
		"file": "${file:" + file + ":password}", "unchanged": "${vault:secret/other:password}",
		"manual": "${vault:secret/db:password}"}
	harness.CreateTopic(t, broker, topic, 1)
	for name, reference := range references {
		config := harness.FileSink(name, filepath.Join(dir, name), topic, "transforms", "hoist,insert",
			"transforms.hoist.type", "org.apache.kafka.connect.transforms.HoistField$Value", "transforms.hoist.field", "n",
			"transforms.insert.type", "org.apache.kafka.connect.transforms.InsertField$Value",
			"transforms.insert.static.field", "key", "transforms.insert.static.value", reference)
		if name == "manual" {
			config["config.action.reload"] = "none"
		}
		w.Put(name, config)
	}
	w.Put("failed", harness.FileSink("failed", "${vault:secret/db-file:path}", topic))
	want := make(map[string][]string)
	produce := func(n int, value string) {
		t.Helper()
		harness.ProduceLines(t, broker, topic, fmt.Sprint(n))
		for name := range references {
			used := "s3cret-one"
			if slices.Contains(rotated, name) {
				used = value
			}
			want[name] = append(want[name], fmt.Sprintf("Struct{n=%d,key=%s}", n, used))
			harness.WaitFile(t, filepath.Join(dir, name), want[name])
		}
	}
	produce(1, "s3cret-one")
	w.WaitState("failed", "RUNNING FAILED")

	const restarting = "a value from a config provider has changed"
	restarts := func() int { return strings.Count(w.Log(), restarting) }
	store("s3cret-two")
	vault.Put("other", map[string]any{"password": "s3cret-one", "unused": "b"})
	vault.Put("db-file", map[string]any{"path": filepath.Join(dir, "failed")})
	harness.WaitFile(t, filepath.Join(dir, "failed"), []string{"1"})
	wantRestarts := 2 * (len(rotated) + 1) // each connector and its task
	harness.Eventually(t, func() string {
		for _, name := range rotated {
			if events := w.Request(200, "GET", harness.ConnectorPath(name)+"/events", nil); restarts() < wantRestarts ||
				strings.Count(events, `"RUNNING"`) < 4 {
				return fmt.Sprintf("%d restarts; the events of %s are %s", restarts(), name, events)
			}
		}
		return ""
	})
	produce(2, "s3cret-two")

	aws.Put("late", filepath.Join(dir, "late"))
	aws.Fail(http.StatusServiceUnavailable, "ServiceUnavailable")
	vault.Call("sys/seal", map[string]any{})
	w.WaitLog("Vault is unreachable", "AWS Secrets Manager is unreachable")
	w.Request(204, "POST", "/connectors/vault/tasks/0/restart", nil)
	produce(3, "s3cret-two")
	late := harness.FileSink("late", "${aws:late}", topic)
	if code, text, _ := w.Try("PUT", "/connectors/late/config", late); code != 503 || !strings.Contains(text, "ServiceUnavailable") {
		t.Errorf("a new connector in the outage: %d %s", code, text)
	}
	if got := restarts(); got != wantRestarts {
		t.Errorf("%d restarts, want %d", got, wantRestarts)
	}
	if text := w.Log() + w.Request(200, "GET", "/connectors/failed/events", nil); strings.Contains(text, "s3cret") ||
		strings.Contains(text, vaulttest.RootToken) {
		t.Errorf("a secret is in the log or the events:\n%s", text)
	}
	w.Shutdown()
}

// TestStartInAnOutageOfTheSecretStore starts a worker whose stored connector needs an unreachable store.
func TestStartInAnOutageOfTheSecretStore(t *testing.T) {
	tier.Integration(t)
	aws, broker, topic := awstest.Start(t), harness.EmbeddedBroker(t), harness.Unique("outage")
	out := filepath.Join(t.TempDir(), "out")
	aws.Put("out", out)
	props := harness.DistributedProps(t, broker, "key.converter", "StringConverter", "value.converter", "StringConverter",
		"config.providers", "aws", "config.providers.aws.class", "troupe.secrets.AwsSecretsManagerConfigProvider")
	w := harness.StartWorker(t, props)
	w.Request(400, "PUT", "/connectors/out/config", harness.FileSink("out", "${aws:mistyped}", topic))
	w.Put("out", harness.FileSink("out", "${aws:out}", topic))
	w.WaitState("out", "RUNNING RUNNING")
	w.Shutdown()

	aws.Fail(http.StatusServiceUnavailable, "ServiceUnavailable")
	harness.ProduceLines(t, broker, topic, "one")
	w = harness.StartWorker(t, props)
	w.WaitTrace("out", "RESTARTING RESTARTING", "reading the secret out from AWS Secrets Manager", "ServiceUnavailable")
	aws.Fail(0, "")
	harness.WaitFile(t, out, []string{"one"})
	w.Shutdown()
}
