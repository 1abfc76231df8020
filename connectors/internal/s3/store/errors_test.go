package store

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/testrig/s3test"
)

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func refuse(w http.ResponseWriter, r *http.Request, status int, code, message string) {
	_, _ = io.Copy(io.Discard, r.Body)
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", code, message)
}

// TestRefusalsOfOtherStores replays responses of MinIO and Garage.
func TestRefusalsOfOtherStores(t *testing.T) {
	for _, tc := range []struct {
		status        int
		code, message string
		cause         advice.Cause
		text          string
	}{
		{404, "kms:KeyNotFound", "key with given key ID does not exist", advice.Configuration, "KMS key"},
		{404, "NoSuchBucket", "", advice.NotFound, "does not exist at http://"},
		{400, "XMinioInvalidObjectName", "", advice.Configuration, `does not allow "//"`},
		{403, "AccessDenied", "Forbidden: No such key: GK1", advice.Authentication, "rejects the credentials"},
		{403, "AccessDenied", "Forbidden: Invalid signature", advice.Authentication, "rejects the credentials"},
		{403, "AccessDenied", "Forbidden: Operation is not allowed for this key.", advice.Permission, "s3:PutObject"},
	} {
		url := serve(t, func(w http.ResponseWriter, r *http.Request) { refuse(w, r, tc.status, tc.code, tc.message) })
		err := put(t.Context(), open(t, url), "a//b", nil)
		if text := fmt.Sprint(err); connectors.ClassOf(err) != connectors.Configuration ||
			advice.Of(err).Cause != tc.cause || !strings.Contains(text, tc.text) || !strings.Contains(text, `"a//b"`) {
			t.Errorf("%s: %v with the cause %s", tc.code, err, advice.Of(err).Cause)
		}
	}
}

func TestPlainRequestToATLSPort(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	err := put(t.Context(), open(t, strings.Replace(server.URL, "https", "http", 1)), "name", nil)
	if advice.Of(err).Cause != advice.TLS || !strings.Contains(fmt.Sprint(err), "may expect https") {
		t.Errorf("%v with the cause %s", err, advice.Of(err).Cause)
	}
}

func TestProxyFailuresNameTheProxy(t *testing.T) {
	responding := func(status int) string {
		return serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
	}
	denying, failing := responding(http.StatusProxyAuthRequired), responding(http.StatusBadGateway)
	for _, tc := range []struct {
		store, proxy string
		class        connectors.Class
		text         string
	}{
		{"http://store.test", denying, connectors.Configuration, "password"},
		{"https://store.test", denying, connectors.Configuration, "password"},
		{"https://store.test", failing, connectors.Transient, "status 502"},
		{"https://store.test", "http://127.0.0.1:1", connectors.Transient, "refused"},
		{"https://store.test", strings.TrimPrefix(failing, "http://"), connectors.Transient, "TLS"},
	} {
		err := put(t.Context(), open(t, tc.store, "s3.proxy.url", tc.proxy), "name", nil)
		if text := fmt.Sprint(err); connectors.ClassOf(err) != tc.class || !strings.Contains(text, tc.text) ||
			!strings.Contains(text, "at the proxy "+strings.TrimPrefix(tc.proxy, "http://")) {
			t.Errorf("%s through %s: %v", tc.store, tc.proxy, err)
		}
	}
}

// TestObjectLockGetsADigest uploads to a bucket that rejects data without a checksum, as AWS does with Object Lock.
func TestObjectLockGetsADigest(t *testing.T) {
	for _, body := range [][]byte{[]byte("x"), twoParts()} {
		responder := s3test.NewHandler()
		var refused atomic.Int32
		c := open(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodPut || r.Header.Get("Content-Md5") != "" {
				responder.ServeHTTP(w, r)
				return
			}
			refused.Add(1)
			refuse(w, r, http.StatusBadRequest, "InvalidRequest", "Content-MD5 OR x-amz-checksum- HTTP header is required")
		}), "s3.part.retries", "0")
		must(t, put(t.Context(), c, "a", body))
		must(t, put(t.Context(), c, "b", body))
		if names := responder.Keys(bucket); len(names) != 2 || refused.Load() != 1 {
			t.Errorf("the store has %v after %d refusals, want two objects after one", names, refused.Load())
		}
	}
}
