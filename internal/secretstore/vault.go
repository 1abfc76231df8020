package secretstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/internal/advice"
)

func vaultKeys() []configdef.Key {
	return slices.Concat(textKeys("address", "namespace", "mount"),
		[]configdef.Key{{Name: "auth.method", Type: configdef.String, Default: tokenMethod,
			Validator: configdef.OneOf(tokenMethod, appRoleMethod, kubernetesMethod)}},
		textKeys("auth.mount", "token", "token.file", "role.id", "role.id.file", "secret.id", "secret.id.file", "role",
			"jwt.file"),
		textKeys(vaultTLSParams...))
}

// vault is the store for version 2 of Vault's key/value engine.
type vault struct {
	*vaultSession
	mount string // "": the first segment of each path
}

func newVault(p params, log *slog.Logger) (store, error) {
	client, err := newVaultClient(p)
	if err != nil {
		return nil, err
	}
	session, err := newVaultSession(p, client, log)
	return &vault{session, strings.Trim(p.String("mount"), "/")}, err
}

func (*vault) String() string { return "Vault" }

// locate accepts MOUNT/PATH:KEY. The path can end with ?version=N.
func (v *vault) locate(path, key string) (name, field string, err error) {
	if path == "" || key == "" {
		return "", "", errors.New("it needs a path and a key, as in secret/orders/db:password")
	}
	_, err = v.endpoint(path)
	return path, key, err
}

// endpoint returns the API path of a secret. It refuses dot segments, so a path cannot leave a prefix that a role
// is limited to.
func (v *vault) endpoint(name string) (string, error) {
	path, option, hasOption := strings.Cut(name, "?")
	version, isVersion := strings.CutPrefix(option, "version=")
	if _, err := strconv.ParseUint(version, 10, 31); hasOption && (!isVersion || err != nil) {
		return "", fmt.Errorf("%s may only be followed by ?version=NUMBER", path)
	}
	segments := strings.Split(path, "/")
	for i, s := range segments {
		if s == "" || s == "." || s == ".." {
			return "", fmt.Errorf("the path %s has an empty, . or .. segment", path)
		}
		segments[i] = url.PathEscape(s)
	}
	mount := v.mount
	if mount == "" {
		if mount, segments = segments[0], segments[1:]; len(segments) == 0 {
			return "", fmt.Errorf("the path %s must start with the engine's mount, as in secret/%[1]s", path)
		}
	}
	return mount + "/data/" + strings.Join(segments, "/") + "?version=" + cmp.Or(version, "0"), nil
}

func (v *vault) read(ctx context.Context, name string) (string, error) {
	endpoint, err := v.endpoint(name)
	if err != nil {
		return "", err
	}
	r, err := v.get(ctx, endpoint)
	switch {
	case advice.Of(err).Cause != "":
		return "", err
	case statusOf(err) == http.StatusForbidden:
		policyPath, _, _ := strings.Cut(endpoint, "?")
		return "", denied(fmt.Errorf("permission denied: no policy of the token can read %s", policyPath))
	case statusOf(err) == http.StatusNotFound && strings.Contains(name, "/data/"):
		return "", notFound(errors.New("it does not exist. Write the path as for vault kv get, without /data/"))
	case statusOf(err) == http.StatusNotFound:
		return "", notFound(errors.New("it does not exist, is deleted, or is not in a KV version 2 engine"))
	case err != nil:
		return "", notFound(err)
	case len(r.Data.Data) == 0:
		return "", notFound(errors.New("it is not in a KV version 2 engine"))
	}
	return string(r.Data.Data), nil
}
