package store

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httputil"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/troupeio/troupe/connectors/internal/objects/engine"
	"github.com/troupeio/troupe/internal/testrig/s3test"
)

func putIf(t *testing.T, c *Client, name string, body []byte, condition engine.Condition) error {
	return c.Put(t.Context(), name, bytes.NewReader(body), int64(len(body)),
		engine.Upload{Metadata: map[string]string{"troupe-origin": "T/a-_/0/1"}, Condition: condition})
}

func checkConditions(t *testing.T, c *Client) {
	for name, body := range map[string][]byte{"small": []byte("x"), "large": twoParts()} {
		must(t, putIf(t, c, name, body, engine.Condition{Absent: true}))
		info, err := c.Stat(t.Context(), name)
		if err != nil || info.Metadata["troupe-origin"] != "T/a-_/0/1" {
			t.Fatalf("%s: %+v, %v", name, info, err)
		}
		must(t, putIf(t, c, name, append(body, 1), engine.Condition{Version: info.Version}))
		for _, stale := range []engine.Condition{{Absent: true}, {Version: info.Version}} {
			if err := putIf(t, c, name, body, stale); !errors.Is(err, engine.ErrConflict) {
				t.Errorf("%s with %+v: %v", name, stale, err)
			}
		}
	}
}

func TestConditions(t *testing.T) {
	server := s3test.NewResponder(t)
	if checkConditions(t, open(t, server.URL)); server.OpenUploads() != 0 {
		t.Errorf("%d uploads remain open", server.OpenUploads())
	}
}

// The proxy changes Accept-Encoding as Google's front end does, and SeaweedFS verifies the signatures.
func TestChangedAcceptEncoding(t *testing.T) {
	b := s3test.NewBucket(t)
	target, err := ParseURL(b.URL)
	must(t, err)
	front := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		if r.In.Header.Get("Accept-Encoding") != "identity" || r.In.URL.Query().Has("x-id") {
			t.Errorf("the request %s has the headers %v", r.In.URL, r.In.Header)
		}
		r.SetURL(target)
		r.Out.Host = r.In.Host
		r.Out.Header.Set("Accept-Encoding", "identity,gzip(gfe)")
	}}
	c := open(t, serve(t, front.ServeHTTP), "s3.bucket.name", b.Name)
	checkConditions(t, c)
	must(t, c.List(t.Context(), Listing{Prefix: "a b+"}, func([]Object) error { return nil }))
}

func TestRejectedConditionsAreOmitted(t *testing.T) {
	for status, code := range map[int]string{501: "NotImplemented", 400: "InvalidArgument"} {
		responder := s3test.NewHandler()
		var refused atomic.Int32
		c := open(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("If-Match") == "" {
				responder.ServeHTTP(w, r)
				return
			}
			refused.Add(1)
			refuse(w, r, status, code, "")
		}))
		for _, body := range [][]byte{nil, nil, twoParts()} {
			must(t, putIf(t, c, "a", body, engine.Condition{Version: `"1"`}))
		}
		err := putIf(t, c, "a", nil, engine.Condition{Absent: true})
		if refused.Load() != 2 || !errors.Is(err, engine.ErrConflict) {
			t.Errorf("%s: %d refusals, and the supported condition gives %v", code, refused.Load(), err)
		}
	}
}

func TestFIPSAndDualStack(t *testing.T) {
	t.Setenv("AWS_ENDPOINT_URL", "")
	t.Setenv("AWS_ENDPOINT_URL_S3", "")
	t.Setenv("AWS_USE_FIPS_ENDPOINT", "true")
	t.Setenv("AWS_USE_DUALSTACK_ENDPOINT", "TRUE")
	o := open(t, "").api.Options()
	if o.EndpointOptions.UseFIPSEndpoint != aws.FIPSEndpointStateEnabled || o.UsePathStyle ||
		o.EndpointOptions.UseDualStackEndpoint != aws.DualStackEndpointStateEnabled {
		t.Errorf("the options are %+v, with path style %v", o.EndpointOptions, o.UsePathStyle)
	}
	must(t, put(t.Context(), open(t, s3test.NewResponder(t).URL), "a", nil)) // the SDK refuses both with an endpoint
}

func TestArchivedObject(t *testing.T) {
	server := s3test.NewResponder(t)
	server.Inject(s3test.Fault{Status: 403, Code: "InvalidObjectState"})
	if _, err := open(t, server.URL).Get(t.Context(), Object{Name: "a"}, 0, -1); !errors.Is(err, ErrArchived) {
		t.Errorf("the error is %v", err)
	}
}
