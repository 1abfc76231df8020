package restapi

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/workerconfig"
	"github.com/troupeio/troupe/restapi/access"
	"github.com/troupeio/troupe/restapi/users"
)

// settingFacts returns one line for each entry of the worker settings that decide who has which role.
func settingFacts(s *workerconfig.Settings) (facts []string) {
	add := func(name string, entries []string) {
		for _, entry := range entries {
			if entry = strings.Join(strings.Fields(entry), ""); entry != "" {
				facts = append(facts, name+"="+entry)
			}
		}
	}
	for _, name := range []string{"rest.oidc.issuer.url", "rest.oidc.roles"} {
		add(name, strings.Split(s.Props[name], ";"))
	}
	for _, name := range []string{"rest.oidc.audience", "rest.oidc.groups.claim", access.PrefixesSetting} {
		add(name, s.Values.List(name))
	}
	return facts
}

// describeUsers returns [Options.Users]. file and passwords may be nil.
func describeUsers(s *workerconfig.Settings, file *users.Authenticator,
	passwords *users.PasswordFile) func() cluster.Users {
	fixed := settingFacts(s)
	return func() cluster.Users {
		facts := slices.Clone(fixed)
		if file != nil {
			facts = append(facts, file.Facts()...)
		}
		if passwords != nil {
			facts = append(facts, passwords.Facts()...)
		}
		slices.Sort(facts)
		text := strings.Join(slices.Compact(facts), "\n")
		sum := sha256.Sum256([]byte(text))
		return cluster.Users{Digest: hex.EncodeToString(sum[:]),
			LimitTopics: strings.Contains(text, access.TopicsStart)}
	}
}
