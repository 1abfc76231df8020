package certwatch

import (
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupeio/troupe/internal/testrig/testpki"
)

func pemStores(key, trust string) map[string]string {
	return map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": key,
		"ssl.truststore.type": "PEM", "ssl.truststore.location": trust}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func nameOf(s *Source) string { return s.Config().Certificates[0].Leaf.Subject.CommonName }

func TestBrokenFilesKeepTheLastGoodVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		SetLogger(slog.New(slog.NewTextHandler(&log, nil)))
		defer SetLogger(nil)
		ca, dir := testpki.NewAuthority(t, "ca"), t.TempDir()
		old, next := ca.Issue(t, "old"), ca.Issue(t, "next")
		key := testpki.Write(t, filepath.Join(dir, "key.pem"), old.KeyStore())
		props := pemStores(key, testpki.Write(t, filepath.Join(dir, "trust.pem"), ca.CertPEM()))
		s, err := Client("broken", props, 0)
		must(t, err)
		chain := next.KeyStore() + ca.CertPEM()
		for name, damage := range map[string]func(){
			"empty":                   func() { testpki.Write(t, key, "") },
			"missing":                 func() { must(t, os.Remove(key)) },
			"only the key":            func() { testpki.Write(t, key, next.KeyPEM()) },
			"another key":             func() { testpki.Write(t, key, next.KeyPEM()+old.CertPEM()) },
			"cut within the chain":    func() { testpki.Write(t, key, chain[:len(chain)-100]) },
			"cut within the last END": func() { testpki.Write(t, key, chain[:len(chain)-4]) },
		} {
			log.Reset()
			damage()
			for range 3 {
				time.Sleep(time.Second)
				restarted, err := Client("broken", props, 0)
				must(t, err)
				if nameOf(s) != "old" || nameOf(restarted) != "old" || !ReloadFailures()["broken"] {
					t.Errorf("%s: %s is in use; failures: %v", name, nameOf(s), ReloadFailures())
				}
			}
			if text := log.String(); strings.Count(text, "level=ERROR") != 1 || !strings.Contains(text, key) {
				t.Errorf("%s: want one error that names the file:\n%s", name, text)
			}
		}
		testpki.Write(t, key, chain)
		time.Sleep(time.Second)
		if nameOf(s) != "next" || ReloadFailures()["broken"] {
			t.Errorf("after the fix %s is in use; failures: %v", nameOf(s), ReloadFailures())
		}
	})
}

// Kubernetes updates a mounted secret by replacing the link ..data.
func TestSymbolicLinkSwap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		mount := func(version string) *x509.Certificate {
			id := testpki.NewAuthority(t, version)
			must(t, os.Mkdir(filepath.Join(dir, version), 0o700))
			testpki.Write(t, filepath.Join(dir, version, "tls.pem"), id.KeyStore())
			must(t, os.Symlink(version, filepath.Join(dir, "..tmp")))
			must(t, os.Rename(filepath.Join(dir, "..tmp"), filepath.Join(dir, "..data")))
			return id.Cert
		}
		mount("v1")
		path := filepath.Join(dir, "tls.pem")
		must(t, os.Symlink(filepath.Join("..data", "tls.pem"), path))
		s, err := Server("swap", pemStores(path, path))
		must(t, err)
		time.Sleep(time.Hour)
		want := mount("v2")
		var stores []string
		for c, expiry := range Expiries() {
			if c.Use == "swap" {
				stores = append(stores, c.Store)
				if c != (Certificate{"swap", c.Store, path, "CN=v2", want.SerialNumber.Text(16)}) ||
					!expiry.Equal(want.NotAfter) {
					t.Errorf("%+v expires at %v", c, expiry)
				}
			}
		}
		if nameOf(s) != "v2" || len(stores) != 2 {
			t.Errorf("%s is in use, and the stores are %v", nameOf(s), stores)
		}
	})
}

func TestUnusedSourcesAreForgotten(t *testing.T) {
	path := testpki.Write(t, filepath.Join(t.TempDir(), "tls.pem"), testpki.NewAuthority(t, "a").KeyStore())
	s, err := Client("deleted", pemStores(path, path), 0)
	must(t, err)
	if _, listed := ReloadFailures()["deleted"]; !listed {
		t.Error("a source in use is not listed")
	}
	runtime.KeepAlive(s)
	runtime.GC()
	if _, listed := ReloadFailures()["deleted"]; listed {
		t.Error("the source of a deleted connector is still listed")
	}
}
