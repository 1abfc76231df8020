// Package catalog is the client of an Iceberg REST catalog and of its tables' files in S3. An outage is a retriable
// error, and a refusal is a configuration error.
package catalog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupeio/troupe/codec/tlsconfig"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/awsauth"
	"github.com/troupeio/troupe/internal/httpclient"
)

const (
	prefix      = settings.CatalogPrefix
	maxResponse = 256 << 20
	// statusTokenExpired is the REST protocol's own status for an expired token.
	statusTokenExpired = 419
)

// Client accesses one catalog. It is safe for concurrent use.
type Client struct {
	base         string // ends with /v1/
	given        map[string]string
	http, tokens *httpclient.Client
	oauth        atomic.Pointer[httpclient.OAuth] // nil with another authentication
	// merged has the given properties between the catalog's defaults and overrides. It is nil before the first request.
	merged  atomic.Pointer[map[string]string]
	buckets buckets
}

// New returns a client for the catalog's properties. It sends no request.
func New(p map[string]string) (*Client, error) {
	trust, err := tlsconfig.NewClient(nil, tlsconfig.JVMTrustStore)
	if err != nil {
		return nil, connectors.ConfigError("the worker's trust store: %w", err)
	}
	c := &Client{base: strings.TrimRight(p["uri"], "/") + "/v1/", given: p}
	config := httpclient.Config{FixedTLS: trust, Proxy: httpclient.Proxy("", 0, "", ""),
		ConnectTimeout: keydef.Millis(meta.Number(p, "rest.client.connection-timeout-ms", 10_000)),
		ReadTimeout:    keydef.Millis(meta.Number(p, "rest.client.socket-timeout-ms", 60_000)),
		MaxResponse:    httpclient.MaxTokenResponse, Header: http.Header{},
		Secrets:  []string{p["token"], p["credential"], p["rest.auth.basic.password"], p["rest.session-token"]},
		Settings: httpclient.Settings{URL: settings.URI, Auth: []string{prefix + "credential", prefix + "token"}}}
	for name, value := range settings.WithPrefix(p, "header.") {
		config.Header.Set(name, value)
		config.Secrets = append(config.Secrets, value)
	}
	config.Secrets = slices.DeleteFunc(config.Secrets, func(s string) bool { return s == "" })
	c.tokens = httpclient.New(config)
	config.Auth, config.MaxResponse, config.MaxIdle, config.IdleTimeout = c.authorizer(), maxResponse, 4, 15*time.Second
	c.http = httpclient.New(config)
	return c, nil
}

// Close closes the idle connections.
func (c *Client) Close() {
	c.http.Close()
	c.tokens.Close()
	c.buckets.close()
}

func isTrue(text string) bool { return strings.EqualFold(text, "true") }

func (c *Client) authorizer() httpclient.Authorizer {
	p := c.given
	switch kind := strings.ToLower(p["rest.auth.type"]); {
	case kind == "sigv4" || isTrue(p["rest.sigv4-enabled"]):
		o := awsCredentials(p, "rest.")
		o.Region = cmp.Or(p["rest.signing-region"], o.Region)
		return awsauth.NewSigner(o, cmp.Or(p["rest.signing-name"], "execute-api"), func(err error) error {
			return advice.With(connectors.Retriable(err), advice.Authentication, advice.Edit("Give the worker or the "+
				"connector valid AWS credentials.", prefix+"rest.access-key-id", prefix+"rest.secret-access-key"))
		})
	case kind == "none":
	case kind == "basic":
		return httpclient.Basic(p["rest.auth.basic.username"], p["rest.auth.basic.password"])
	case p["credential"] != "":
		c.discardToken()
		return bearer{c}
	case p["token"] != "":
		return httpclient.Static("Bearer " + p["token"])
	}
	return nil
}

// bearer sends OAuth2 tokens with the scheme Bearer, as Iceberg's client does, however the token endpoint spells it.
type bearer struct{ client *Client }

func (b bearer) Authorize(ctx context.Context, r *http.Request, body [][]byte) error {
	err := b.client.oauth.Load().Authorize(ctx, r, body)
	_, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	r.Header.Set("Authorization", "Bearer "+token)
	return err
}

func (c *Client) discardToken() {
	c.oauth.Store(httpclient.NewOAuth(c.tokens, c.tokenRequest(), []int{http.StatusUnauthorized, statusTokenExpired}))
}

func (c *Client) tokenRequest() httpclient.TokenRequest {
	p := c.given
	id, secret, hasID := strings.Cut(p["credential"], ":")
	if !hasID {
		id, secret = "", id
	}
	form := url.Values{"grant_type": {"client_credentials"}, "client_id": {id}, "client_secret": {secret},
		"scope": {cmp.Or(p["scope"], "catalog")}, "audience": {p["audience"]}, "resource": {p["resource"]}}
	maps.DeleteFunc(form, func(_ string, values []string) bool { return values[0] == "" })
	return httpclient.TokenRequest{URL: cmp.Or(p["oauth2-server-uri"], c.base+"oauth/tokens"), Form: form.Encode(),
		Members: []string{"access_token"}}
}

// Check fetches the catalog's configuration, unless the client has it. A different uri in it is ignored, so that
// credentials go only to the configured server.
func (c *Client) Check(ctx context.Context) error {
	if c.merged.Load() != nil {
		return nil
	}
	path := "config"
	if warehouse := c.given["warehouse"]; warehouse != "" {
		path += "?warehouse=" + url.QueryEscape(warehouse)
	}
	var config struct{ Defaults, Overrides map[string]string }
	err := c.send(ctx, path, nil, &config)
	if IsNotFound(err) || IsRejected(err) { // not wrapped, because the status is not about a table
		return advice.With(connectors.ConfigError("%s", err.Error()), advice.NotFound,
			advice.Edit("Check the catalog's URL and the warehouse.", settings.URI, prefix+"warehouse"))
	}
	if err == nil {
		c.merged.Store(new(Merge(config.Defaults, c.given, config.Overrides)))
	}
	return err
}

// Merge returns the union of properties. Later ones take precedence.
func Merge(all ...map[string]string) map[string]string {
	out := make(map[string]string)
	for _, properties := range all {
		maps.Copy(out, properties)
	}
	return out
}

// call is send for a path below the warehouse's prefix.
func (c *Client) call(ctx context.Context, path string, body, result any) error {
	if err := c.Check(ctx); err != nil {
		return err
	}
	if warehouse := strings.Trim((*c.merged.Load())["prefix"], "/"); warehouse != "" {
		path = warehouse + "/" + path
	}
	return c.send(ctx, path, body, result)
}

// send sends a GET request, or a POST request if there is a body.
func (c *Client) send(ctx context.Context, path string, body, result any) error {
	u, err := httpclient.ParseURL(c.base + path)
	if err != nil {
		return connectors.ConfigError("%s: %w", settings.URI, err)
	}
	request := httpclient.Request{Method: http.MethodGet, URL: u}
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return err
		}
		request = httpclient.Request{Method: http.MethodPost, URL: u, Body: [][]byte{text},
			Header: http.Header{"Content-Type": {"application/json"}}}
	}
	response, err := c.http.Do(ctx, request)
	if oauth := c.oauth.Load(); oauth != nil && oauth.Renews(httpclient.Status(err)) {
		c.discardToken()
		response, err = c.http.Do(ctx, request)
	}
	if err != nil {
		return cmp.Or(ctx.Err(), c.classify(err))
	}
	if err := json.Unmarshal(response.Body, result); err != nil {
		return connectors.ConfigError("%s: the response is not from an Iceberg REST catalog: %w", settings.URI, err)
	}
	return nil
}

// refusal is an error response with the catalog's own message in place of the body, which often has a stack trace.
type refusal struct {
	status  *httpclient.StatusError
	message string
}

func (r refusal) Error() string { return fmt.Sprintf("status %d: %s", r.status.Status, r.message) }

// Advice serves [advice.Of].
func (r refusal) Advice() advice.Advice { return r.status.Advice() }

// As lets package httpclient read the status.
func (r refusal) As(target any) bool { return errors.As(r.status, target) }

func (c *Client) classify(err error) error {
	if connectors.IsRetriable(err) {
		return err
	}
	var body struct{ Error struct{ Message string } }
	status, ok := errors.AsType[*httpclient.StatusError](err)
	if ok && json.Unmarshal(status.Body, &body) == nil && body.Error.Message != "" {
		err = refusal{status, c.http.Excerpt([]byte(body.Error.Message))}
	}
	if httpclient.IsOutage(err) || httpclient.Status(err) >= http.StatusInternalServerError {
		return connectors.Retriable(fmt.Errorf("the catalog is unavailable: %w", err))
	}
	return connectors.ConfigError("the catalog refused a request: %w", err)
}

// IsNotFound reports whether a table or its namespace does not exist.
func IsNotFound(err error) bool { return httpclient.Status(err) == http.StatusNotFound }

// IsConflict reports whether a table exists already, or has changed since it was loaded.
func IsConflict(err error) bool { return httpclient.Status(err) == http.StatusConflict }

// IsRejected reports whether a request was invalid. A concurrent commit to another branch also causes that.
func IsRejected(err error) bool { return httpclient.Status(err) == http.StatusBadRequest }
