package manage

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func TestLogins(t *testing.T) {
	var header string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch header = r.Header.Get("Authorization"); header {
		case "Bearer saved", "Bearer given", "Basic YTpi":
			_, _ = io.WriteString(w, "{}")
		case "Bearer viewer":
			http.Error(w, `{"message":"this needs the admin role"}`, http.StatusForbidden)
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	dir := t.TempDir()
	type env = map[string]string
	for _, row := range []struct {
		line         string
		env          env
		header, want string
	}{
		{"context add c URL --token saved", nil, "Bearer saved", "It is the context now"},
		{"loggers", nil, "Bearer saved", "LOGGER"},
		{"loggers", env{"TROUPE_TOKEN": "given\n"}, "Bearer given", "LOGGER"},
		{"loggers", env{"TROUPE_USER": "a", "TROUPE_PASSWORD": "b"}, "Basic YTpi", "LOGGER"},
		{"loggers --token given", env{"TROUPE_TOKEN": "x", "TROUPE_USER": "a"}, "Bearer given", "LOGGER"},
		{"loggers --to URL", nil, "", "requires a login"},
		{"loggers --token x", nil, "Bearer x", "refused the token"},
		{"loggers", env{"TROUPE_USER": "a", "TROUPE_PASSWORD": "c"}, "Basic YTpj", "the password is wrong"},
		{"loggers --token viewer", nil, "Bearer viewer", "permission denied: this needs the admin role"},
		{"loggers --key k.pem", nil, "", "--key needs --cert"},
		{"loggers --cacert missing.pem", nil, "", "--cacert: open missing.pem"},
		{"context -o json", nil, "", `"urls"`},
	} {
		var out strings.Builder
		root := &cobra.Command{SilenceUsage: true}
		root.SetErr(&out)
		root.AddCommand(Commands(IO{Out: &out, Err: &out, Now: time.Now, Getenv: func(k string) string { return row.env[k] },
			ConfigDir: func() (string, error) { return dir, nil }})...)
		root.SetArgs(strings.Fields(strings.ReplaceAll(row.line, "URL", server.URL)))
		header = ""
		_ = root.ExecuteContext(t.Context()) // it prints the error
		if header != row.header || !strings.Contains(out.String(), row.want) || strings.Contains(out.String(), "saved\"") {
			t.Errorf("%s sends %q and prints %q; want %q and %q", row.line, header, &out, row.header, row.want)
		}
	}
}
