package users

import (
	"fmt"
	"slices"

	"github.com/troupeio/troupe/restapi/access"
)

// Facts returns one line for each password hash, token and role in use, in any order. Files that differ only in
// comments, layout or order have the same facts. The lines are secret.
func (a *Authenticator) Facts() []string {
	facts := []string{"users file"} // an empty file admits no client, unlike a missing one
	for name, u := range a.index.Get().users {
		facts = append(facts, fmt.Sprintf("%q hash %s", name, u.Password))
		for _, t := range u.Tokens {
			facts = append(facts, fmt.Sprintf("%q token %s %d", name, t.SHA256, t.Expires.Unix()))
		}
		for _, g := range u.Grants {
			sorted := access.Grant{Role: g.Role, Connectors: slices.Sorted(slices.Values(g.Connectors)),
				Topics: slices.Sorted(slices.Values(g.Topics))}
			facts = append(facts, fmt.Sprintf("%q role %q", name, sorted))
		}
	}
	return facts
}

// Facts is [Authenticator.Facts] for a password file.
func (f *PasswordFile) Facts() (facts []string) {
	for name, password := range f.passwords.Get() {
		facts = append(facts, fmt.Sprintf("%q password %q", name, password))
	}
	return facts
}
