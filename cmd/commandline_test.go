package cmd

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// execute runs a command line as Main does. A final "_" stands for an empty argument.
func execute(line string) (stdout, stderr string, code int) {
	args := strings.Fields(line)
	if n := len(args); n > 0 && args[n-1] == "_" {
		args[n-1] = ""
	}
	var out, errs strings.Builder
	if err := run(args, &out, &errs, Plugins()); err != nil {
		fmt.Fprint(&errs, err)
		code = exitCode(err)
	}
	return out.String(), errs.String(), code
}

// fakeNode starts a node with two connectors, makes it the default, and returns its URL.
func fakeNode(t *testing.T) string {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, map[string]string{
			"/connectors":        `["orders","payments"]`,
			"/cluster":           `{"nodes":[{"id":"n1"},{"id":"h:8083"}]}`,
			"/connector-plugins": `[{"class":"a.Source"}]`,
		}[r.URL.Path])
	}))
	t.Cleanup(node.Close)
	t.Setenv("TROUPE_URL", node.URL)
	return node.URL
}

// TestFlagForms checks the flags and arguments that each form of a command line delivers to its command.
func TestFlagForms(t *testing.T) {
	for line, want := range map[string]string{
		"standalone -log-level DEBUG w c":           "standalone log-level=DEBUG [w c]",
		"standalone -log-level=DEBUG -until-done w": "standalone log-level=DEBUG until-done=true [w]",
		"standalone --until-done=false w -c":        "standalone until-done=false [w -c]",
		"standalone -- -w -c":                       "standalone [-w -c]",
		"distributed -timeout 0 w":                  "distributed timeout=0s [w]",
		"dev -data -dir -ephemeral":                 "dev data=-dir ephemeral=true []",
		"dev -data -h":                              "dev data=-h []",
		"doctor takeover w -json":                   "takeover json=true [w]",
		"internal-topics create -worker-config w":   "create worker-config=w []",
		"ls a -to x b --o json":                     "ls output=json to=x [a b]",
		"ls -o=name --output=yaml -":                "ls output=yaml [-]",
		"logs --f a -since 1h":                      "logs follow=true since=1h0m0s [a]",
		"logs -f=false":                             "logs follow=false []",
		"loggers set a b -cluster=false":            "loggers cluster=false [set a b]",
		"delete -- -a -yes b -- -c":                 "delete yes=true [-a b -c]",
		"delete a --":                               "delete [a]",
		"ls --to -- a":                              "ls to=-- [a]",
		"why help":                                  "why [help]",
		"why __complete":                            "why [__complete]",
	} {
		root := rootCommand(io.Discard, io.Discard, nil)
		args := strings.Fields(line)
		got := ""
		c, _ := splitCommand(root, args)
		c.RunE = func(c *cobra.Command, args []string) error {
			got = c.Name()
			c.Flags().Visit(func(f *pflag.Flag) { got += fmt.Sprintf(" %s=%s", f.Name, f.Value) })
			got += fmt.Sprint(" ", args)
			return nil
		}
		root.SetArgs(normalize(root, args))
		if err := root.Execute(); err != nil || got != want {
			t.Errorf("troupe %s: got %q, %v; want %q", line, got, err, want)
		}
	}
}

func TestStreamsAndExitCodes(t *testing.T) {
	fakeNode(t)
	for _, c := range []struct {
		line           string
		code           int
		stdout, stderr string // a part of it; "" if the stream must be empty
	}{
		{"", 1, "", "--log-level"},
		{"help", 0, "--until-done", ""},
		{"-h", 0, "--ephemeral", ""},
		{"--help", 0, "--worker-config", ""},
		{"help nothing --all", 0, "--log-format", ""},
		{"help stauts", 0, `There is no command "stauts". Did you mean status?`, ""},
		{"help why", 0, "troupe why NAME", ""},
		{"help dev", 0, "--kafka", ""},
		{"why -help --bad", 0, "troupe why NAME", ""},
		{"delete orders -h=false", 0, "troupe delete NAME", ""},
		{"standalone -h", 0, "", "--until-done"},
		{"doctor anything -help", 0, "takeover", ""},
		{"internal-topics create -h", 0, "--worker-config", ""},
		{"--version", 0, "speaks Kafka Connect", ""},
		{"version --short more", 0, "speaks Kafka Connect", ""},
		{"completion bash", 0, "complete -o default -F _troupe troupe", ""},
		{"completion csh", 1, "", "none for csh"},
		{"stauts --to x", 1, "", `there is no command "stauts". Did you mean status?`},
		{"--bad", 1, "", `there is no command "--bad". troupe help lists the commands`},
		{"standalone -log-levle x", 1, "", "Did you mean --log-level? troupe standalone -h lists the flags"},
		{"ls -x", 1, "", "troupe ls -h lists the flags"},
		{"ls -- a --to", 1, "", "flag needs an argument: --to"},
		{"ls -o xml", 1, "", `-o is "xml"`},
		{"lag", 1, "", "troupe lag takes: lag NAME"},
		{"doctor", 2, "", "takeover"},
		{"doctor takeover --jsno", 2, "", "Did you mean --json?"},
		{"doctor takeover a b", 2, "", `what is "b"?`},
		{"internal-topics delete", 1, "", "create --worker-config FILE"},
		{"internal-topics create --bad", 1, "", "unknown flag: --bad"},
		{"internal-topics create missing.properties", 2, "", "missing.properties"},
	} {
		stdout, stderr, code := execute(c.line)
		has := func(text, part string) bool { return strings.Contains(text, part) && (part != "" || text == "") }
		if code != c.code || !has(stdout, c.stdout) || !has(stderr, c.stderr) {
			t.Errorf("troupe %s: exit code %d, stdout %q, stderr %q; want %+v", c.line, code, stdout, stderr, c)
		}
	}
}

// TestCompletion checks the protocol of installed scripts: one candidate per line, and nothing else.
func TestCompletion(t *testing.T) {
	url := fakeNode(t)
	splitByBash := strings.ReplaceAll(url, ":", " : ")
	for line, want := range map[string]string{
		"d":                                   "delete dev diff dismiss distributed dlq doctor drain",
		"help wh":                             "why",
		"doctor _":                            "takeover",
		"why _":                               "orders payments",
		"why orders p":                        "payments",
		"dlq o":                               "orders",
		"dlq orders _":                        "",
		"tap -count 3 p":                      "payments",
		"tap --to = " + splitByBash + " p":    "payments",
		"drain _":                             "h:8083 n1",
		"new _":                               "a.Source",
		"apply _":                             "",
		"completion _":                        "bash fish zsh",
		"dlq orders --re":                     "--replay",
		"standalone --log":                    "--log-format --log-level",
		"standalone -log-format _":            "json text",
		"distributed --until":                 "",
		"ls -o j":                             "json",
		"ls --output=y":                       "--output=yaml",
		"ls --output = y":                     "yaml",
		"ls --output =":                       "json name table yaml",
		"drain h :":                           "8083",
		"drain h : 80":                        "8083",
		"drain h:":                            "h:8083",
		"why --to ftp://not-a-node.invalid _": "",
	} {
		var stdout, stderr string
		var code int
		// Completion gives up on a node after a second, which a busy machine can exceed.
		for start := time.Now(); time.Since(start) < time.Minute; {
			attempt := time.Now()
			if stdout, stderr, code = execute("__complete " + line); time.Since(attempt) < time.Second {
				break
			}
		}
		if got := strings.TrimSpace(strings.ReplaceAll(stdout, "\n", " ")); got != want || stderr != "" || code != 0 {
			t.Errorf("%s: got %q, stderr %q, exit code %d; want %q", line, got, stderr, code, want)
		}
	}
}
