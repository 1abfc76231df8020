package manage

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/namepattern"
	"github.com/troupeio/troupe/restapi"
)

// client sends requests to the first node that responds.
type client struct {
	bases []string
	login login
	http  *http.Client
}

// responseError is a response with an error status.
type responseError struct {
	status  int
	message string
}

func (e *responseError) Error() string { return e.message }

func isStatus(err error, status int) bool {
	var a *responseError
	return errors.As(err, &a) && a.status == status
}

// do asks the nodes in turn until one answers. A request that may have been carried out is not
// sent to another one. out, if not nil, gets the answer.
func (c *client) do(ctx context.Context, method, path string, body, out any) error {
	var text []byte
	if body != nil {
		var err error
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	var failed []string
	for i, base := range c.bases {
		req, err := http.NewRequestWithContext(ctx, method, base+path, bytes.NewReader(text))
		if err != nil {
			return err
		}
		if body != nil {
			req.Header.Set("Content-Type", "application/json")
		}
		c.login.addTo(req)
		resp, err := c.http.Do(req)
		if err != nil {
			var dial *net.OpError
			if ctx.Err() != nil {
				return ctx.Err()
			}
			failed = append(failed, err.Error())
			if method != http.MethodGet && (!errors.As(err, &dial) || dial.Op != "dial") {
				break
			}
			continue
		}
		if i > 0 { // it is asked first from now on
			c.bases = append([]string{base}, slices.DeleteFunc(slices.Clone(c.bases), func(b string) bool { return b == base })...)
		}
		return c.read(resp, out)
	}
	causes := strings.Join(failed, "; ")
	return wrong("no node responds: %s. %s", causes, connectionAdvice(causes))
}

func (c *client) read(resp *http.Response, out any) error {
	defer func() { _ = resp.Body.Close() }()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return fmt.Errorf("reading the answer of %s: %w", resp.Request.URL, err)
	}
	if resp.StatusCode/100 != 2 {
		var e restapi.ErrorResponse
		if json.Unmarshal(b, &e) != nil || e.Message == "" {
			e.Message = strings.TrimSpace(string(b))
		}
		switch {
		case strings.Contains(resp.Header.Get("WWW-Authenticate"), "invalid_token"):
			// The message names the check that an OIDC token failed.
		case resp.StatusCode == http.StatusUnauthorized:
			e.Message = c.login.refusal()
		case resp.StatusCode == http.StatusForbidden:
			e.Message = "permission denied: " + cmp.Or(e.Message, "the node refused "+resp.Request.URL.Path)
		case strings.Contains(e.Message, "HTTP request to an HTTPS server"):
			e.Message = "the node uses TLS: write https:// in its address"
		}
		return &responseError{resp.StatusCode, e.Message}
	}
	if out == nil || len(b) == 0 {
		return nil
	}
	if err := json.Unmarshal(b, out); err != nil {
		return fmt.Errorf("%s does not answer as a worker does: %w", resp.Request.URL, err)
	}
	return nil
}

func (c *client) get(ctx context.Context, path string, out any) error {
	return c.do(ctx, http.MethodGet, path, nil, out)
}

func at(name string) string { return "/connectors/" + url.PathEscape(name) }

// names returns the connectors that patterns name, such as 'orders-*'; all without patterns.
func (c *client) names(ctx context.Context, patterns []string) ([]string, error) {
	var all []string
	if err := c.get(ctx, "/connectors", &all); err != nil {
		return nil, err
	}
	slices.Sort(all)
	if len(patterns) == 0 {
		return all, nil
	}
	var out []string
	for _, p := range patterns {
		if slices.Contains(all, p) {
			out = append(out, p)
			continue
		}
		if err := namepattern.Check(p); err != nil {
			return nil, err
		}
		n := len(out)
		for _, name := range all {
			if namepattern.Match(p, name) {
				out = append(out, name)
			}
		}
		if len(out) == n {
			return nil, wrong("there is no connector %s", p)
		}
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}
