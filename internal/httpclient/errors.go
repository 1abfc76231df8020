package httpclient

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/codec/tlsconfig"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/redact"
)

const (
	// maxExcerpt is how many bytes of a response an error quotes.
	maxExcerpt = 500
	// maxRetryAfter caps the pause that a server can request.
	maxRetryAfter = 5 * time.Minute
)

// StatusError is a response with a status other than 2xx.
type StatusError struct {
	Status int
	// Body has at most 64 KiB. It may hold secrets; the error's text does not.
	Body []byte
	// RetryAfter is the pause that a 429 or 503 response requests, at most five minutes.
	RetryAfter time.Duration

	text     string
	settings Settings
}

func (c *Client) statusError(req *http.Request, resp Response) *StatusError {
	e := &StatusError{Status: resp.Status, Body: resp.Body, settings: c.config.Settings,
		text: req.URL.Host + " responded " + statusText(resp.Status)}
	if e.Status == http.StatusTooManyRequests || e.Status == http.StatusServiceUnavailable {
		e.RetryAfter = parseRetryAfter(resp.Header.Get("Retry-After"), time.Now())
	}
	// A server may echo the request's credentials, with or without their scheme.
	secrets := c.config.Secrets
	if fields := strings.Fields(req.Header.Get("Authorization")); len(fields) > 0 {
		secrets = append(slices.Clip(secrets), fields[len(fields)-1])
	}
	if location := resp.Header.Get("Location"); location != "" && e.Status/100 == 3 {
		location, _, _ = strings.Cut(location, "?") // a query may hold a token
		e.text += " with Location " + excerpt([]byte(location), secrets) + " (redirects are not followed)"
	}
	if quoted := excerpt(resp.Body, secrets); quoted != "" {
		e.text += ": " + quoted
	}
	return e
}

// Error returns the host, the status and the beginning of the body.
func (e *StatusError) Error() string { return e.text }

// Advice serves [advice.Of]. It gives none for a status that may be about the request's contents.
func (e *StatusError) Advice() advice.Advice {
	s := e.settings
	switch {
	case e.Status == http.StatusUnauthorized:
		return editAdvice(advice.Authentication, "Fix the credentials", s.Auth...)
	case e.Status == http.StatusProxyAuthRequired:
		return proxyAdvice()
	case e.Status == http.StatusForbidden:
		return editAdvice(advice.Permission, "Grant write access on the server, or use other credentials", s.Auth...)
	case e.Status == http.StatusNotFound, e.Status == http.StatusMethodNotAllowed:
		return editAdvice(advice.NotFound, "Fix the URL", s.URL)
	case e.Status/100 == 3:
		return editAdvice(advice.Configuration, "If you trust the redirect's target, use its URL", s.URL)
	case e.Status == http.StatusTooManyRequests:
		return advice.Advice{Cause: advice.Throttled, Cures: []advice.Cure{advice.Outside(
			"Raise the server's limit or capacity. The task continues when the server accepts requests again.")}}
	case outageStatus(e.Status):
		return unreachableAdvice(s)
	}
	return advice.Advice{}
}

func editAdvice(cause advice.Cause, text string, settings ...string) advice.Advice {
	settings = slices.DeleteFunc(slices.Clone(settings), func(name string) bool { return name == "" })
	if len(settings) == 0 {
		return advice.Advice{}
	}
	cure := advice.Edit(text+" ("+strings.Join(settings, ", ")+").", settings...)
	return advice.Advice{Cause: cause, Cures: []advice.Cure{cure}}
}

func unreachableAdvice(s Settings) advice.Advice {
	a := editAdvice(advice.Unreachable, "If the server has moved, fix the URL", s.URL)
	if a.Cause != "" {
		a.Cures = slices.Insert(a.Cures, 0, advice.Outside(
			"Check that the server runs and that the worker can reach it. The task then continues by itself."))
	}
	return a
}

func proxyAdvice() advice.Advice {
	return advice.Advice{Cause: advice.Permission, Cures: []advice.Cure{
		advice.Restart("Allow the worker's requests on the proxy, then restart the connector.")}}
}

func statusText(status int) string {
	return strings.TrimSpace(strconv.Itoa(status) + " " + http.StatusText(status))
}

// parseRetryAfter reads seconds or a date. It returns 0 for anything else.
func parseRetryAfter(text string, now time.Time) time.Duration {
	var d time.Duration
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		d = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(text); err == nil {
		d = at.Sub(now)
	}
	return max(0, min(d, maxRetryAfter))
}

// Excerpt returns the first 500 bytes of a server's text in one line, without secrets or control characters.
func (c *Client) Excerpt(text []byte) string { return excerpt(text, c.config.Secrets) }

func excerpt(body []byte, secrets []string) string {
	text := redact.Remove(string(body), secrets) // before the cut, which could leave the beginning of a secret
	text = redact.Text(text[:min(len(text), 8*maxExcerpt)])
	text = strings.Join(strings.Fields(text), " ")
	if len(text) > maxExcerpt {
		text = strings.ToValidUTF8(text[:maxExcerpt], "") + "…"
	}
	return redact.Printable(text)
}

// requestError is a request without a complete response. It names the host only: a path or query may hold a secret.
type requestError struct {
	client *Client
	host   string
	cause  error
}

// localPort matches the client's port in the errors of package net. It differs for each attempt.
var localPort = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\S+:\d+->`) })

func (e *requestError) Error() string {
	c := &e.client.config
	if e.cause == context.DeadlineExceeded { //nolint:errorlint // errors.Is would match a dial timeout too
		return fmt.Sprintf("%s did not respond within %s", e.host, c.ReadTimeout)
	}
	text := localPort().ReplaceAllString(tlsconfig.Explain(e.cause, c.Settings.SSLPrefix).Error(), "")
	text = redact.Remove(text, c.Secrets)
	return "the request to " + e.host + " failed: " + redact.Printable(text[:min(len(text), 2*maxExcerpt)])
}

func (e *requestError) Unwrap() error { return e.cause }

// Advice serves [advice.Of].
func (e *requestError) Advice() advice.Advice {
	s := e.client.config.Settings
	var plain tls.RecordHeaderError
	var tunnel *TunnelError
	switch {
	case e.outage():
		return unreachableAdvice(s)
	case errors.As(e.cause, &tunnel):
		return proxyAdvice()
	case errors.As(e.cause, &plain):
		return editAdvice(advice.TLS, "The port does not use TLS: fix the URL's scheme or port", s.URL)
	}
	return editAdvice(advice.TLS, "Trust the authority of the server's certificate, use a host name that the "+
		"certificate has, and supply a client certificate if the server requires one", s.TrustStore, s.URL)
}

// outage reports whether the same request may succeed later without a change of settings.
func (e *requestError) outage() bool {
	const internalError = tls.AlertError(80)
	var untrusted *tls.CertificateVerificationError
	var plain tls.RecordHeaderError
	var alert *net.OpError
	var tunnel *TunnelError
	switch {
	case errors.As(e.cause, &untrusted), errors.As(e.cause, &plain), isCertificateError(e.cause):
		return false
	case errors.As(e.cause, &tunnel):
		return tunnel.Status >= 500 || outageStatus(tunnel.Status)
	case errors.As(e.cause, &alert) && alert.Op == "remote error":
		return alert.Err.Error() == internalError.Error()
	}
	return true
}

// isCertificateError recognizes the errors of a verification that package tlsconfig does itself.
func isCertificateError(err error) bool {
	var unknown x509.UnknownAuthorityError
	var invalid x509.CertificateInvalidError
	var name x509.HostnameError
	return errors.As(err, &unknown) || errors.As(err, &invalid) || errors.As(err, &name)
}

// TunnelError is a proxy's refusal to connect to the server.
type TunnelError struct {
	Proxy  string // host and port
	Status int
}

func (e *TunnelError) Error() string {
	return "the proxy " + e.Proxy + " responded " + statusText(e.Status)
}

func outageStatus(status int) bool {
	switch status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable,
		http.StatusGatewayTimeout:
		return true
	}
	return false
}

// Status returns the status of the [*StatusError] in err's chain, or 0.
func Status(err error) int {
	if e, ok := errors.AsType[*StatusError](err); ok {
		return e.Status
	}
	return 0
}

// IsOutage reports whether err is neither the request's nor a setting's fault: a missing or broken response, a timeout,
// or the status 408, 429, 502, 503 or 504. A refused certificate is not an outage.
func IsOutage(err error) bool {
	if e, ok := errors.AsType[*requestError](err); ok {
		return e.outage()
	}
	if e, ok := errors.AsType[*tokenRefusal](err); ok {
		return e.status >= 500 || outageStatus(e.status)
	}
	return outageStatus(Status(err))
}

// RetryAfter returns the pause that the response in err's chain requests, or 0.
func RetryAfter(err error) time.Duration {
	if e, ok := errors.AsType[*StatusError](err); ok {
		return e.RetryAfter
	}
	if e, ok := errors.AsType[*tokenRefusal](err); ok {
		return e.retryAfter
	}
	return 0
}
