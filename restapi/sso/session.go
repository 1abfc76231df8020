package sso

import (
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/troupeio/troupe/restapi/access"
)

const (
	sessionCookie = "troupe_session"
	// signedOutCookie makes the next login ask for credentials, although the provider's own session may be alive.
	signedOutCookie = "troupe_signed_out"
	signedOutLife   = 30 * 24 * time.Hour
)

// session is the content of the session cookie. It holds groups instead of grants, so that a change of
// rest.oidc.roles applies to existing sessions.
type session struct {
	ID, Name string
	Groups   []string // only those with a binding, to keep the cookie small
	Expiry   time.Time
}

func (l *Login) principal(s session) *access.Principal {
	return &access.Principal{Name: s.Name, Method: "session", Grants: l.mapping.grantsOf(s.Groups)}
}

func (l *Login) authenticate(r *http.Request) (*access.Principal, error) {
	var s session
	switch {
	case !l.cookies.get(r, sessionCookie, &s):
		return nil, nil
	case !time.Now().Before(s.Expiry):
		return nil, &access.LoginError{User: s.Name, Reason: "the session has expired"}
	case l.revoked.has(s.ID):
		return nil, &access.LoginError{User: s.Name, Reason: "the user has signed out"}
	}
	return l.principal(s), nil
}

// End removes the request's session from the browser, and makes this node refuse copies of its cookie. It returns the
// user's name, and whether the request had a valid session.
func (l *Login) End(w http.ResponseWriter, r *http.Request) (user string, ended bool) {
	l.cookies.remove(w, r, sessionCookie)
	_ = l.cookies.set(w, r, signedOutCookie, true, signedOutLife) // a boolean always fits
	var s session
	if !l.cookies.get(r, sessionCookie, &s) || !time.Now().Before(s.Expiry) {
		return "", false
	}
	l.revoked.add(s.ID, s.Expiry)
	return s.Name, true
}

// SignedOut reports whether the browser has signed out since its last login.
func (l *Login) SignedOut(r *http.Request) bool { return l.cookies.get(r, signedOutCookie, new(bool)) }

// revocations are the sessions that ended before their expiry. The zero value is empty.
type revocations struct {
	mu       sync.Mutex // guards expiries
	expiries map[string]time.Time
}

func (v *revocations) add(id string, expiry time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.expiries == nil {
		v.expiries = make(map[string]time.Time)
	}
	maps.DeleteFunc(v.expiries, func(_ string, expiry time.Time) bool { return time.Now().After(expiry) })
	v.expiries[id] = expiry
}

func (v *revocations) has(id string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	_, revoked := v.expiries[id]
	return revoked
}
