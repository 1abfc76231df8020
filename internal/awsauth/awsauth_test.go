package awsauth

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/troupeio/troupe/internal/testrig/awstest"
)

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func wantKey(t *testing.T, s *Source, key string) {
	t.Helper()
	if c, err := s.Retrieve(t.Context()); c.AccessKeyID != key || (err == nil) != (key != "") {
		t.Errorf("the key is %q (%v), want %q", c.AccessKeyID, err, key)
	}
}

func TestChain(t *testing.T) {
	server, dir := awstest.Start(t), t.TempDir()
	const others = "[other]\naws_access_key_id=B\naws_secret_access_key=T\n"
	file := writeFile(t, filepath.Join(dir, "credentials"),
		"# x\n[default]\naws_access_key_id = A\naws_secret_access_key=S\n"+others)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_CONFIG_FILE", writeFile(t, filepath.Join(dir, "config"), "[profile web]\nrole_arn=arn:aws:iam::1:role/web\n"+
		"web_identity_token_file="+writeFile(t, filepath.Join(dir, "token"), "pod-token")+"\n"))
	wantKey(t, New(Options{}), awstest.StaticKey)
	wantKey(t, New(Options{Profile: "other"}), "B")
	wantKey(t, New(Options{Profile: "none"}), "")
	wantKey(t, New(Options{AccessKeyID: "K", SecretAccessKey: "S"}), "K")
	wantKey(t, New(Options{Profile: "web"}), awstest.WebKey)
	if r := server.Requests(); len(r) != 1 || r[0].Form.Get("WebIdentityToken") != "pod-token" {
		t.Errorf("the requests are %v", r)
	}

	t.Setenv("AWS_ACCESS_KEY_ID", "") // the static keys of the file remain
	s := New(Options{})
	wantKey(t, s, "A")
	writeFile(t, file, "[default]\naws_access_key_id=ROTATED\naws_secret_access_key=S\n"+others)
	wantKey(t, s, "ROTATED")
	t.Setenv("AWS_PROFILE", "other")
	wantKey(t, s, "B")
}

func TestAssumedRole(t *testing.T) {
	server := awstest.Start(t)
	t.Setenv("AWS_REGION", "")
	s := New(Options{RoleARN: "arn:aws:iam::1:role/r", ExternalID: "outer"})
	wantKey(t, s, awstest.RoleKey)
	wantKey(t, s, awstest.RoleKey)
	if r := server.Requests(); len(r) != 1 || r[0].AccessKey != awstest.StaticKey || r[0].Form.Get("ExternalId") != "outer" {
		t.Errorf("the requests are %v", r)
	}
	expireIn := func(d time.Duration) {
		c := <-s.cached
		c.Expires = time.Now().Add(d)
		s.cached <- c
	}
	server.Fail(http.StatusServiceUnavailable, "ServiceUnavailable")
	expireIn(refreshMargin - time.Second)
	wantKey(t, s, awstest.RoleKey)
	if n := len(server.Requests()); n != 2 {
		t.Errorf("%d requests, want a refresh before the expiry", n)
	}
	expireIn(-time.Second)
	wantKey(t, s, "")
}
