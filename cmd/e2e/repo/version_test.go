package repo

import (
	"os"
	"regexp"
	"testing"

	"github.com/troupeio/troupe/connectors"
)

// TestOneVersion checks the files that repeat Troupe's version.
func TestOneVersion(t *testing.T) {
	for file, pattern := range map[string]string{
		"CHANGELOG.md":                    `(?m)^## (\S+)`,
		"examples/kubernetes/troupe.yaml": `image: \S+:(\S+)`,
	} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if found := regexp.MustCompile(pattern).FindSubmatch(text); found == nil || string(found[1]) != connectors.TroupeVersion {
			t.Errorf("%s has %q, want version %s", file, found, connectors.TroupeVersion)
		}
	}
}
