package users

import (
	"crypto/subtle"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"

	"github.com/troupeio/troupe/codec/properties"
	"github.com/troupeio/troupe/internal/reload"
	"github.com/troupeio/troupe/restapi/access"
)

// PasswordFile checks passwords against the file of Kafka Connect's basic authentication extension, which has a
// line user=password for each user. Its users are admins. It reloads the file after a change.
type PasswordFile struct {
	passwords *reload.Value[map[string]string]
	hadUsers  atomic.Bool
}

// LoadPasswordFile reads the password file at path.
func LoadPasswordFile(path string, log *slog.Logger) (*PasswordFile, error) {
	f := &PasswordFile{}
	var err error
	f.passwords, err = reload.New("the password file", []string{path}, log, func() (map[string]string, error) {
		p, err := properties.Load(path)
		if err != nil {
			return nil, fmt.Errorf("reading the credentials of the REST interface: %w", err)
		}
		if p.Len() > 0 {
			f.hadUsers.Store(true)
		}
		return p.Map(), nil
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

// AlwaysEmpty reports whether the file has had no user since the start. Kafka Connect admits every client then. A
// file that becomes empty admits none, so that an editor that truncates it does not open the API.
func (f *PasswordFile) AlwaysEmpty() bool { return len(f.passwords.Get()) == 0 && !f.hadUsers.Load() }

// Authenticate implements [access.Authenticator]. It leaves wrong credentials to the next authenticator, because the
// users file may have a user of the same name.
func (f *PasswordFile) Authenticate(r *http.Request) (*access.Principal, error) {
	name, password, ok := BasicCredentials(r)
	want, known := f.passwords.Get()[name]
	if same := subtle.ConstantTimeCompare([]byte(want), []byte(password)) == 1; !ok || !known || !same {
		return nil, nil
	}
	return &access.Principal{Name: name, Method: "password", Grants: access.Everywhere(access.Admin)}, nil
}
