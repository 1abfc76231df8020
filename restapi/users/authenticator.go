package users

import (
	"encoding/base64"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/troupeio/troupe/internal/reload"
	"github.com/troupeio/troupe/restapi/access"
)

// Authenticator checks passwords and tokens against a users file, which it reloads after a change.
type Authenticator struct {
	index     *reload.Value[*index]
	passwords *verifier
}

// index is one version of the users file, arranged for look-ups.
type index struct {
	users  map[string]User
	tokens map[string]ownedToken // by hash
}

type ownedToken struct {
	Token
	owner User
}

// Load reads the users file at path.
func Load(path string, log *slog.Logger) (*Authenticator, error) {
	current, err := reload.New("the users file", []string{path}, log, func() (*index, error) {
		f, err := Read(path)
		if err != nil {
			return nil, err
		}
		if len(f.Users) == 0 {
			log.Warn("the users file has no users; add an admin with `troupe users add NAME --role admin --file " +
				path + "`")
		}
		x := &index{users: make(map[string]User), tokens: make(map[string]ownedToken)}
		for _, u := range f.Users {
			x.users[u.Name] = u
			for _, t := range u.Tokens {
				x.tokens[t.SHA256] = ownedToken{t, u}
			}
		}
		return x, nil
	})
	if err != nil {
		return nil, err
	}
	return &Authenticator{index: current, passwords: newVerifier()}, nil
}

// Authenticate implements [access.Authenticator]. A token is accepted as a bearer token, and as its user's password.
func (a *Authenticator) Authenticate(r *http.Request) (*access.Principal, error) {
	if token, ok := credentials(r, "bearer"); ok && strings.HasPrefix(token, tokenPrefix) {
		t, known := a.index.Get().tokens[hashToken(token)]
		if !known {
			return nil, &access.LoginError{Reason: "unknown token"}
		}
		return t.principal()
	}
	name, password, ok := BasicCredentials(r)
	if !ok {
		return nil, nil
	}
	x := a.index.Get()
	if t, known := x.tokens[hashToken(password)]; known && t.owner.Name == name {
		return t.principal()
	}
	u, known := x.users[name]
	address, _, _ := net.SplitHostPort(r.RemoteAddr)
	matches, err := a.passwords.verify(r.Context(), address, name, u.Password, password)
	switch {
	case err != nil:
		return nil, err
	case !known:
		return nil, &access.LoginError{User: name, Reason: "unknown user"}
	case !matches:
		return nil, &access.LoginError{User: name, Reason: "wrong password"}
	}
	return &access.Principal{Name: name, Method: "password", Grants: u.Grants}, nil
}

func (t ownedToken) principal() (*access.Principal, error) {
	if !t.Expires.IsZero() && time.Now().After(t.Expires) {
		return nil, &access.LoginError{User: t.owner.Name, Reason: "the token " + t.ID() + " has expired"}
	}
	return &access.Principal{Name: t.owner.Name, Method: "token", Grants: t.owner.Grants}, nil
}

// credentials returns the rest of the Authorization header if the header has the given scheme, in any case.
func credentials(r *http.Request, scheme string) (string, bool) {
	have, rest, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(rest), strings.EqualFold(have, scheme)
}

// BasicCredentials returns the credentials of basic authentication. Unlike [http.Request.BasicAuth] it accepts extra
// spaces and a missing colon, as Kafka Connect does.
func BasicCredentials(r *http.Request) (name, password string, ok bool) {
	encoded, ok := credentials(r, "basic")
	decoded, err := base64.StdEncoding.DecodeString(encoded)
	if !ok || err != nil {
		return "", "", false
	}
	name, password, _ = strings.Cut(string(decoded), ":")
	return name, password, true
}
