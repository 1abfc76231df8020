package users

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"

	"github.com/troupeio/troupe/restapi/access"
)

func basic(name, password string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.SetBasicAuth(name, password)
	return r
}

func bearer(token string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, "/", nil)
	r.Header.Set("Authorization", "bearer "+token)
	return r
}

// outcome describes the result of an authentication.
func outcome(a access.Authenticator, r *http.Request) string {
	p, err := a.Authenticate(r)
	switch {
	case err != nil:
		return err.Error()
	case p == nil:
		return "passed on"
	}
	return fmt.Sprint(p.Name, " ", p.Method, " ", p.Grants)
}

func TestAuthenticateFollowsTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users.yaml")
	synctest.Test(t, func(t *testing.T) {
		token, stored := NewToken(time.Now().Add(time.Hour))
		longest := strings.Repeat("p", maxPassword)
		ann := User{Name: "ann", Password: cheapHash(t, "pa:ß"), Grants: access.Everywhere(access.Editor)}
		put(t, path, ann)
		put(t, path, User{Name: "long", Password: cheapHash(t, longest), Grants: ann.Grants})
		put(t, path, User{Name: "ci", Tokens: []Token{stored}, Grants: access.Everywhere(access.Viewer)})
		var logged strings.Builder
		a, err := Load(path, slog.New(slog.NewTextHandler(&logged, nil)))
		must(t, err)
		a.passwords.compare = func(hash, password []byte) error {
			if string(hash) == decoyHash {
				return nil // fast, and a match that must not count
			}
			return bcrypt.CompareHashAndPassword(hash, password)
		}
		check := func(r *http.Request, want string) {
			t.Helper()
			for range 2 { // the second result is cached
				if got := outcome(a, r); got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			}
		}
		check(basic("ann", "pa:ß"), "ann password [editor]")
		check(basic("ann", "pa"), "wrong password")
		check(basic("Ann", "pa:ß"), "unknown user")
		check(basic("long", longest), "long password [editor]")
		check(basic("long", longest+"x"), "wrong password")
		check(basic("ci", ""), "wrong password")
		check(bearer(token), "ci token [viewer]")
		check(basic("ci", token), "ci token [viewer]")
		check(basic("ann", token), "wrong password")
		check(bearer(token+"x"), "unknown token")
		check(bearer("eyJ.other.issuer"), "passed on")

		ann.Password, ann.Grants = cheapHash(t, "pa"), access.Everywhere(access.Viewer)
		put(t, path, ann)
		must(t, Edit(path, func(f *File) error { f.Remove("long"); return nil }))
		time.Sleep(time.Hour + time.Second)
		check(basic("ann", "pa:ß"), "wrong password")
		check(basic("ann", "pa"), "ann password [viewer]")
		check(basic("long", longest), "unknown user")
		check(bearer(token), "the token "+stored.ID()+" has expired")

		must(t, os.WriteFile(path, []byte("ann: ["), 0o600))
		time.Sleep(time.Second)
		check(basic("ann", "pa"), "ann password [viewer]")
		if n := strings.Count(logged.String(), "the last good version stays in use"); n != 1 {
			t.Errorf("the broken file was reported %d times:\n%s", n, &logged)
		}
	})
}

func TestDecoyCostsAsMuchAsAPassword(t *testing.T) {
	err := bcrypt.CompareHashAndPassword([]byte(decoyHash), []byte("x"))
	cost, _ := bcrypt.Cost([]byte(decoyHash))
	if cost != bcrypt.DefaultCost || !errors.Is(err, bcrypt.ErrMismatchedHashAndPassword) {
		t.Errorf("cost %d, %v", cost, err)
	}
}

// TestFloodOfWrongPasswords sends different wrong passwords from one address, far faster than they can be checked.
func TestFloodOfWrongPasswords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const check = 50 * time.Millisecond
		v, checks := newVerifier(), 0
		v.compare = func(hash, password []byte) error {
			checks++ // the slot serializes the calls
			time.Sleep(check)
			if string(hash) != string(password) {
				return errors.New("mismatch")
			}
			return nil
		}
		login := func(address, name string) time.Duration {
			begun := time.Now()
			if ok, err := v.verify(t.Context(), address, name, "right", "right"); !ok || err != nil {
				t.Errorf("%s: %t, %v", name, ok, err)
			}
			return time.Since(begun)
		}
		var requests sync.WaitGroup
		for range 10 {
			requests.Go(func() { login("office", "ann") })
		}
		if requests.Wait(); checks != 1 {
			t.Errorf("ten concurrent first requests caused %d checks", checks)
		}
		begun := time.Now()
		for i := range 1000 {
			requests.Go(func() {
				ok, err := v.verify(t.Context(), "flood", "ann", "right", fmt.Sprint(i))
				if ok || err != nil && !errors.Is(err, access.ErrBusy) {
					t.Errorf("a wrong password: %t, %v", ok, err)
				}
			})
		}
		time.Sleep(time.Second + check/2)
		if took := login("flood", "ann"); took != 0 {
			t.Errorf("a cached login waited %v", took)
		}
		if took := login("office", "bob"); took > (restFactor+2)*check {
			t.Errorf("a first login from another address waited %v", took)
		}
		requests.Wait()
		if took, busy := time.Since(begun), time.Duration(checks-2)*check; busy > took/4 ||
			took > checkWait+time.Second {
			t.Errorf("the flood hashed for %v of %v", busy, took)
		}
		if len(v.queues) != 0 {
			t.Errorf("%d queues remain", len(v.queues))
		}
	})
}

func TestPasswordFileFollowsTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "credentials")
	synctest.Test(t, func(t *testing.T) {
		must(t, os.WriteFile(path, nil, 0o600))
		f, err := LoadPasswordFile(path, slog.New(slog.DiscardHandler))
		must(t, err)
		for _, step := range []struct {
			text, want string
			open       bool
		}{
			{"", "passed on", true},
			{"ann=one", "ann password [admin]", false},
			{`ann=\u12`, "ann password [admin]", false}, // broken
			{"ann=two", "passed on", false},
			{"", "passed on", false},
		} {
			must(t, os.WriteFile(path, []byte(step.text), 0o600))
			time.Sleep(time.Second)
			if got, open := outcome(f, basic("ann", "one")), f.AlwaysEmpty(); got != step.want || open != step.open {
				t.Errorf("with %q: %s; open to all: %t", step.text, got, open)
			}
		}
	})
}

// BenchmarkRepeatedRequest measures the authentication of credentials that were verified before.
func BenchmarkRepeatedRequest(b *testing.B) {
	path := filepath.Join(b.TempDir(), "users.yaml")
	hash, err := HashPassword("secret")
	must(b, err)
	token, stored := NewToken(time.Time{})
	put(b, path, User{Name: "ann", Password: hash, Tokens: []Token{stored}, Grants: access.Everywhere(access.Viewer)})
	a, err := Load(path, slog.New(slog.DiscardHandler))
	must(b, err)
	for name, r := range map[string]*http.Request{"password": basic("ann", "secret"), "token": bearer(token)} {
		_, err := a.Authenticate(r)
		must(b, err)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if p, _ := a.Authenticate(r); p == nil {
					b.Fatal("refused")
				}
			}
		})
	}
}
