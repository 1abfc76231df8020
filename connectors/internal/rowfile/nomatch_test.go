package rowfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors/internal/listing"
)

func directoryWith(t *testing.T, names string) string {
	dir := t.TempDir()
	for name := range strings.FieldsSeq(names) {
		err := os.MkdirAll(filepath.Dir(dir+"/"+name), 0o700)
		if err == nil && !strings.HasSuffix(name, "/") {
			err = os.WriteFile(filepath.Join(dir, name), nil, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestNoMatch(t *testing.T) {
	for name, row := range map[string]struct {
		files, want string
		near        bool // it is also reported after the connector has had files
	}{
		"a match":     {"a.txt b.csv", "", false},
		"empty":       {"", "the directory is empty", false},
		"letter case": {"A.txt EXPORT.CSV", "it has EXPORT.CSV, A.txt", true},
		"compressed":  {"a.csv.gz", "it has a.csv.gz", true},
		"a subfolder": {"2024/a.csv old.csv/", "it has 2024/, old.csv/", false},
		"hidden":      {".a.csv", "it has .a.csv", false},
		"many":        {"a b c d e f g", "it has a, b, c, d, e and 2 more", false},
	} {
		t.Run(name, func(t *testing.T) {
			d := directory{directoryWith(t, row.files), "*.csv"}
			if row.want != "" {
				row.want = "no file in " + d.path + " matches *.csv (setting pattern); " + row.want
			}
			if got := d.noMatch(false); got != row.want {
				t.Errorf("got  %s\nwant %s", got, row.want)
			}
			if got := d.noMatch(true); (got != "") != row.near {
				t.Errorf("with tasks: %q", got)
			}
		})
	}
}

func TestNearFile(t *testing.T) {
	dir := directoryWith(t, "ORDERS.csv")
	for name, want := range map[string]string{"orders.csv": "; its directory has ORDERS.csv", "customers.csv": "",
		"in/orders.csv": "; its directory does not exist either"} {
		if got := listing.NearFile(filepath.Join(dir, name)); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
