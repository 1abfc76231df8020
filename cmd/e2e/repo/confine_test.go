package repo

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// fileAccess matches the calls that read or change a file's content or name.
var fileAccess = regexp.MustCompile(`\b(os\.(Open\w*|Create\w*|ReadFile|WriteFile|ReadDir|Rename|Remove\w*|Mkdir\w*|` +
	`Link|Symlink|Truncate|DirFS|CopyFS)|filepath\.(Glob|Walk\w*)|tls\.LoadX509KeyPair|keytab\.Load|properties\.Load|` +
	`configtext\.Read\w*)\b`)

// workerFileAccess lists, by path prefix, the code whose files no connector can name.
var workerFileAccess = map[string]string{
	"connectors/jar/":                         "", // plugin.path and the JVMs
	"connectors/internal/spool/":              "", // the worker's troupe.objects.spill.dir
	"actors/verify/idset.go":                  "", // the same directory
	"connectors/file/faketask/":               "", // for tests
	"connectors/configprovider/allowed.go":    "os.OpenRoot",
	"connectors/internal/oncefile/recover.go": "os.ReadFile", // the boot ID
	"codec/configtext/":                       "os.ReadFile",
	"codec/properties/":                       "os.Open",
	"internal/kafkaprops/jaasfile.go":         "configtext.Read",
	"internal/kafkaprops/oauthgoogle.go":      "os.ReadFile", // named by the environment
}

// TestPluginsOpenFilesThroughConfine keeps new code from bypassing connector.allowed.paths.
func TestPluginsOpenFilesThroughConfine(t *testing.T) {
	checked := 0
	check := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		checked++
		source, err := os.ReadFile(path)
		calls := fileAccess.FindAllString(string(source), -1)
		for prefix, allowed := range workerFileAccess {
			if strings.HasPrefix(filepath.ToSlash(path), prefix) {
				calls = slices.DeleteFunc(calls, func(call string) bool { return allowed == "" || call == allowed })
			}
		}
		if len(calls) > 0 {
			t.Errorf("%s uses %v; use internal/confine, or list the file here if no connector can name the path", path, calls)
		}
		return err
	}
	for _, folder := range []string{"codec", "connectors", "actors", "internal/kafkaprops"} {
		if err := filepath.WalkDir(folder, check); err != nil {
			t.Fatal(err)
		}
	}
	if checked < 100 {
		t.Fatalf("only %d files were checked", checked)
	}
}
