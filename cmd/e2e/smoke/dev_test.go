package smoke

import (
	"encoding/csv"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestQuickStart is what `make run` promises: the demonstration moves records, a new
// line is in its topic within a second, Ctrl-C stops it cleanly, and the next start
// goes on with nothing twice and nothing missing, and with the schemas that were
// registered.
func TestQuickStart(t *testing.T) {
	dir := t.TempDir()
	start := func(files ...string) (*harness.Command, string, schemaDesk) {
		p := harness.RunTroupe(t, nil, append([]string{"dev", "--data", dir, "--kafka", tcptest.FreeAddr(t), "--rest", tcptest.FreeAddr(t), "--registry", "127.0.0.1:0"}, files...)...)
		p.WaitLog("Ctrl-C stops it", "records: ")
		m := regexp.MustCompile(`Kafka +(127\.0\.0\.1:\d+)\n(?s:.*)Registry +(http://127\.0\.0\.1:\d+)\n`).FindStringSubmatch(p.Log())
		if m == nil {
			t.Fatalf("the banner names no broker or no registry:\n%s", p.Log())
		}
		return p, m[1], schemaDesk{t, m[2]}
	}
	stop := func(p *harness.Command) {
		begun := time.Now()
		p.Signal(syscall.SIGINT)
		if code := p.WaitExit(harness.Timeout); code != 0 {
			t.Errorf("exit code %d after Ctrl-C, want 0", code)
		}
		tier.Within(t, "the stop", time.Since(begun), 15*time.Second)
	}
	lines := 200
	log := filepath.Join(dir, "access.log")

	p, addr, schemas := start()
	schemas.ask(http.MethodPost, "/subjects/orders-value/versions", `{"schema":"\"string\""}`, `{"id":1}`)
	topic := harness.NewTopicReader(t, addr, "access-log")
	topic.Await(lines)
	appended := time.Now()
	harness.AppendLines(t, log, "a new line")
	got := topic.Await(lines + 1)
	tier.Within(t, "delivering the new line", time.Since(appended), 3*time.Second)
	if v := string(got[len(got)-1].Value); v != `{"line":"a new line","server":"web-1"}` {
		t.Errorf("the new line arrived as %s", v)
	}
	stop(p)

	p, addr, schemas = start()
	schemas.ask(http.MethodGet, "/subjects/orders-value/versions/latest", "", `{"subject":"orders-value","version":1,"id":1,"schema":"\"string\""}`)
	harness.AppendLines(t, log, "another line")
	all := harness.TopicValues(t, addr, "access-log", lines+2)
	seen := make(map[string]bool)
	for _, v := range all[lines:] {
		if seen[v] {
			t.Errorf("%s came twice", v)
		}
		seen[v] = true
	}
	if v := all[lines+1]; v != `{"line":"another line","server":"web-1"}` {
		t.Errorf("the first record after the restart is %s", v)
	}
	stop(p)

	file := filepath.Join(dir, "mine.properties")
	if err := os.WriteFile(file, []byte("name=mine\nconnector.class=FileStreamSource\ntopic=mine\nfile="+log+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p, _, _ = start(file)
	if want := "Running:\n  mine\n  and from earlier runs: access-log, accounts, accounts-copy, products, products-csv\n"; !strings.Contains(p.Log(), want) {
		t.Errorf("the banner lacks %q:\n%s", want, p.Log())
	}
	table := filepath.Join(dir, "myfile.csv")
	harness.Eventually(t, func() string {
		if n := len(harness.FileLines(table)); n < 20 {
			return fmt.Sprintf("the table has %d rows, want at least 20", n)
		}
		return ""
	})
	stop(p)

	f, err := os.Open(table)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	rows, err := csv.NewReader(f).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	if len(rows) < 20 || !strings.HasPrefix(strings.Join(rows[0], ","), "id,task,seq") {
		t.Fatalf("%d rows, the first %v", len(rows), rows[0])
	}
	for i, r := range rows[1:] {
		if r[2] != strconv.Itoa(i) {
			t.Fatalf("row %d has sequence number %s: something is missing or came twice", i, r[2])
		}
	}
}

// schemaDesk asks a schema registry.
type schemaDesk struct {
	t   *testing.T
	url string
}

func (d schemaDesk) ask(method, path, body, want string) {
	d.t.Helper()
	req, err := http.NewRequestWithContext(d.t.Context(), method, d.url+path, strings.NewReader(body))
	if err != nil {
		d.t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		d.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK || strings.TrimSpace(string(text)) != want {
		d.t.Fatalf("%s %s: %s %s, %v; want %s", method, path, resp.Status, text, err, want)
	}
}
