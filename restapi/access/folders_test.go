package access

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestEditorsReadNoRecordsFromSecretFolders(t *testing.T) {
	root := t.TempDir()
	secrets, input := filepath.Join(root, "secrets"), filepath.Join(root, "input")
	prefixes := []string{"vault:kv/", "file:" + secrets + "/{connector}/"}
	l := Limits{SecretFolders: SecretFolders(prefixes, []string{input, secrets + "/"})}
	for _, tc := range []struct {
		key, value string
		refused    bool
	}{
		{"file", secrets + "/billing/db.properties", true},
		{"file", " " + input + "/../secrets/db.properties\x01", true},
		{"dir", secrets, true},
		{"file", input + "/orders.csv", false},
		{"file", secrets + "-old/orders.csv", false},
		{"file", "", false},
		{"producer.override.ssl.truststore.location", secrets + "/ca.pem", false},
	} {
		err := l.CheckResolved(principal(t, "editor"), "orders", map[string]string{tc.key: tc.value})
		if (err != nil) != tc.refused || err != nil && !strings.Contains(err.Error(), "holds secrets") {
			t.Errorf("%s=%q: %v", tc.key, tc.value, err)
		}
	}
}
