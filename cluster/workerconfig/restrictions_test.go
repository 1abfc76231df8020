package workerconfig

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/confine"
)

func TestWorkerSecretsWithinReachOfConnectors(t *testing.T) {
	t.Cleanup(func() { confine.Apply(nil) })
	shared, private := t.TempDir(), t.TempDir()
	props := worker("")
	props[confine.ReadPathsSetting] = shared
	props["sasl.jaas.config"] = `x required password="${file:` + filepath.Join(shared, "kafka") + `:password}";`
	props["config.providers.vault.param.token.file"] = filepath.Join(shared, "token")
	props["rest.users.file"] = filepath.Join(shared, "users.yaml")
	props["ssl.truststore.location"] = filepath.Join(shared, "ca.pem")
	props["ssl.key.password"] = "${file:" + filepath.Join(private, "tls") + ":password}"
	s, problems := Parse(Distributed, props)
	reg, err := connectors.NewRegistry(nil)
	if problems != nil || err != nil {
		t.Fatal(problems, err)
	}
	var got []string
	for _, note := range applyRestrictions(t.Context(), s, props, reg) {
		got = append(got, note.Setting)
	}
	want := []string{"config.providers.vault.param.token.file", "rest.users.file", "sasl.jaas.config"}
	if !slices.Equal(got, want) {
		t.Errorf("warnings about %q, want %q", got, want)
	}
}
