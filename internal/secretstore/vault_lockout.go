package secretstore

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/troupeio/troupe/internal/advice"
)

const (
	// lockoutMemory exceeds the 15 minutes without a failed login after which Vault resets its count.
	lockoutMemory = 16 * time.Minute
	// lockedRetry is the time between two logins of a locked role, which Vault does not count.
	lockedRetry = time.Minute
)

// refusedLogin is an AppRole login that must not be repeated yet. By default five failed logins lock the role id for
// all nodes, including those with a valid secret id. The zero value blocks no login.
type refusedLogin struct {
	credentials map[string]string
	until       time.Time // zero: the credentials have expired for good
	err         error
}

// refuseLogin returns the block after a failed login. worked reports whether Vault has accepted the credentials before.
func refuseLogin(credentials map[string]string, worked bool, err error) refusedLogin {
	// All nodes retry on the hour. Staggered attempts would keep Vault from ever resetting its count.
	until := time.Now().Add(lockoutMemory + time.Hour).Truncate(time.Hour)
	if statusOf(err) != http.StatusBadRequest {
		until = time.Now().Add(lockedRetry)
	}
	end := until.UTC().Format(time.RFC3339)
	if worked && statusOf(err) == http.StatusBadRequest && strings.Contains(err.Error(), "invalid") {
		// Retries cannot succeed, and those of five nodes would lock the role every hour.
		until, end = time.Time{}, "the worker restarts"
	}
	err = fmt.Errorf("%w; to avoid a lockout of the role, these credentials are not sent again before %s", err, end)
	return refusedLogin{credentials, until, advice.With(err, advice.Authentication,
		advice.Outside("Write a valid secret id to the config provider's secret.id.file, or correct the worker's "+
			"settings and restart it."),
		advice.Outside("If a valid secret id gets status 403, Vault's user lockout has locked the role. Wait 15 "+
			"minutes, or run vault write -f sys/locked-users/MOUNT_ACCESSOR/unlock/ROLE_ID. Keep the auth "+
			"method's lockout_threshold above the number of nodes."))}
}

// blocks reports whether a login with these credentials must not be sent.
func (r refusedLogin) blocks(credentials map[string]string) bool {
	return r.err != nil && (r.until.IsZero() || time.Now().Before(r.until)) && maps.Equal(r.credentials, credentials)
}
