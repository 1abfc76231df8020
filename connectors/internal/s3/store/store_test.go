package store

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/tlsconfig"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/engine"
	"github.com/troupeio/troupe/connectors/internal/objects/sink"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/testrig/awstest"
	"github.com/troupeio/troupe/internal/testrig/s3test"
)

const bucket = "bkt"

// open returns a client with Confluent's settings. more alternates between settings and their values.
func open(t *testing.T, url string, more ...string) *Client {
	t.Helper()
	s3test.Isolate()
	settings := map[string]string{"s3.bucket.name": bucket, "s3.region": s3test.Region, "store.url": url,
		"aws.access.key.id": s3test.AccessKey, "aws.secret.access.key": s3test.SecretKey, "s3.retry.backoff.ms": "0"}
	for pair := range slices.Chunk(more, 2) {
		settings[pair[0]] = pair[1]
	}
	v, err := configdef.New(ConfluentKeys()...).AddRule(ConfluentRule).Parse(settings)
	if err != nil {
		t.Fatal(err)
	}
	c, err := New(ParseConfluent(v))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func put(ctx context.Context, c *Client, name string, body []byte) error {
	return c.Put(ctx, name, bytes.NewReader(body), int64(len(body)), engine.Upload{})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func twoParts() []byte { return bytes.Repeat([]byte("0123456"), MinPartSize/7+10) }

func TestWanModeUsesTheAcceleratedEndpoint(t *testing.T) {
	for mode, want := range map[string]string{
		"true":  bucket + ".s3-accelerate.amazonaws.com:443",
		"false": bucket + ".s3." + s3test.Region + ".amazonaws.com:443",
	} {
		c := open(t, "", "s3.wan.mode", mode, "s3.path.style.access.enabled", "false")
		var dialed atomic.Value
		c.transport.http.Proxy = nil
		c.transport.http.DialContext = func(_ context.Context, _, address string) (net.Conn, error) {
			dialed.Store(address)
			return nil, errors.New("this test opens no connection")
		}
		if err := put(t.Context(), c, "a", nil); err == nil || dialed.Load() != want {
			t.Errorf("s3.wan.mode=%s: got the address %v and %v, want %s", mode, dialed.Load(), err, want)
		}
	}
}

func TestNamesAreSentUnchanged(t *testing.T) {
	server := s3test.NewResponder(t)
	c := open(t, server.URL)
	names := []string{"/lead", "a//b", "a/../b", "./x", "a b+c", "é/😀", "%41?x=1#y&z", "tab\t\\",
		strings.Repeat("n", 1024)}
	for _, name := range names {
		must(t, sink.CheckName(name))
		must(t, put(t.Context(), c, name, nil))
	}
	if slices.Sort(names); !slices.Equal(server.Keys(bucket), names) {
		t.Errorf("the store has %q, want %q", server.Keys(bucket), names)
	}
	for _, name := range []string{"", "\xff", strings.Repeat("é", 513)} {
		if err := sink.CheckName(name); connectors.ClassOf(err) != connectors.Poison {
			t.Errorf("%.9q: %v, want a bad record", name, err)
		}
	}
}

func TestSeaweedFS(t *testing.T) {
	b := s3test.NewBucket(t)
	c, ctx, large := open(t, b.URL, "s3.bucket.name", b.Name), t.Context(), twoParts()
	c.config.SendDigest = true
	begun := time.Now().Truncate(time.Second)
	must(t, c.CheckBucket(ctx))
	must(t, put(ctx, c, "d/t+0+1 é", large))
	must(t, put(ctx, c, "d/sub/empty", nil))
	must(t, c.Tag(ctx, "d/t+0+1 é", []engine.Tag{{Key: "a", Value: "1"}, {Key: "b", Value: "2"}}))
	var listed []Object
	must(t, c.List(ctx, Listing{Prefix: "d/t"}, func(objects []Object) error {
		if listed = objects; len(objects) != 1 {
			return fmt.Errorf("the listing has %v", objects)
		}
		return nil
	}))
	size := int64(len(large))
	for _, r := range [][3]int64{{0, -1, size}, {MinPartSize - 2, 5, MinPartSize + 3}, {size - 3, -1, size},
		{size, -1, size}} {
		body, err := c.Get(ctx, listed[0], r[0], r[1])
		must(t, err)
		got, err := io.ReadAll(body)
		if body.Close(); err != nil || !bytes.Equal(got, large[r[0]:r[2]]) {
			t.Errorf("the range %v has %d bytes (%v)", r, len(got), err)
		}
	}
	must(t, put(ctx, c, listed[0].Name, []byte("new")))
	if _, err := c.Get(ctx, listed[0], 0, -1); !errors.Is(err, ErrChanged) {
		t.Errorf("a replaced object: %v", err)
	}
	if _, err := c.Get(ctx, Object{Name: "none"}, 0, -1); !errors.Is(err, ErrNotFound) {
		t.Errorf("a missing object: %v", err)
	}
	if info, err := c.Stat(ctx, listed[0].Name); err != nil || info.Modified.Before(begun) {
		t.Errorf("the object was written at %s (%v)", info.Modified, err)
	}
	if _, err := c.Stat(ctx, "none"); !errors.Is(err, ErrNotFound) {
		t.Errorf("the time of a missing object: %v", err)
	}
	for want, err := range map[advice.Cause]error{
		advice.NotFound: open(t, b.URL, "s3.bucket.name", b.Name+"-x").CheckBucket(ctx),
		advice.Authentication: put(ctx, open(t, b.URL, "s3.bucket.name", b.Name, "aws.secret.access.key", "x"), "n",
			nil),
		advice.Permission: put(ctx, open(t, b.URL, "s3.bucket.name", b.Name,
			"aws.access.key.id", s3test.ReadOnlyAccessKey), "n", nil),
	} {
		if advice.Of(err).Cause != want || connectors.ClassOf(err) != connectors.Configuration {
			t.Errorf("%v, want the cause %s", err, want)
		}
	}
}

// TestTrailingChecksums uploads as to AWS, where no endpoint is set: over TLS, in chunks, and with a CRC32 at the end.
func TestTrailingChecksums(t *testing.T) {
	b := s3test.NewBucket(t)
	target, err := ParseURL(b.URL)
	must(t, err)
	var trailers atomic.Int32
	front := httptest.NewTLSServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		if r.Out.Host = r.In.Host; r.In.Header.Get("X-Amz-Trailer") != "" {
			trailers.Add(1)
		}
	}})
	defer front.Close()
	c := open(t, front.URL, "s3.bucket.name", b.Name)
	c.transport.http.TLSClientConfig = front.Client().Transport.(*http.Transport).TLSClientConfig
	c.api = s3.New(c.api.Options(), func(o *s3.Options) {
		o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenSupported
	})
	want := map[string][]byte{"small": []byte("x"), "large": twoParts()}
	for name, body := range want {
		must(t, put(t.Context(), c, name, body))
	}
	for _, o := range b.Objects(t) {
		if bytes.Equal(o.Body, want[o.Key]) {
			delete(want, o.Key)
		}
	}
	if len(want) != 0 || trailers.Load() != 3 {
		t.Errorf("%d objects are wrong or missing, and %d of 3 uploads had a trailer", len(want), trailers.Load())
	}
}

func TestListFollowsPages(t *testing.T) {
	server := s3test.NewResponder(t)
	for i := range 1002 {
		server.Put(bucket, fmt.Sprintf("d/%04d", i), nil)
	}
	var names []string
	must(t, open(t, server.URL).List(t.Context(), Listing{StartAfter: "d/0000"}, func(page []Object) error {
		for _, o := range page {
			names = append(names, o.Name)
		}
		return nil
	}))
	if pages := len(server.Requests()); pages != 2 || !slices.Equal(names, server.Keys(bucket)[1:]) {
		t.Errorf("%d names in %d pages, want 1001 in 2", len(names), pages)
	}
}

// TestListKeepsNames lists names that XML cannot hold, or that a wrong decoding would change.
func TestListKeepsNames(t *testing.T) {
	check := func(t *testing.T, c *Client) {
		want := []string{"%41", "<&>", "a b", "a+b", "cr\rz", "x\x01y", "é"}
		for _, name := range want {
			must(t, put(t.Context(), c, name, nil))
		}
		var got []string
		must(t, c.List(t.Context(), Listing{}, func(page []Object) error {
			for _, o := range page {
				got = append(got, o.Name)
			}
			return nil
		}))
		if !slices.Equal(got, want) {
			t.Errorf("the listing has %q, want %q", got, want)
		}
	}
	t.Run("responder", func(t *testing.T) { check(t, open(t, s3test.NewResponder(t).URL)) })
	t.Run("SeaweedFS", func(t *testing.T) {
		b := s3test.NewBucket(t)
		check(t, open(t, b.URL, "s3.bucket.name", b.Name))
	})
}

func TestErrorClasses(t *testing.T) {
	server := s3test.NewResponder(t)
	c := open(t, server.URL)
	for _, tc := range []struct {
		fault    s3test.Fault
		attempts int // 3 for an outage
		cause    advice.Cause
		text     string
	}{
		{s3test.Fault{Status: 503}, 3, advice.Throttled, "503 SlowDown"},
		{s3test.Fault{Status: 429, Code: "TooMany"}, 3, advice.Throttled, "429"},
		{s3test.Fault{Status: 500}, 3, advice.Unreachable, "500"},
		{s3test.Fault{Status: 200}, 3, advice.Unreachable, "PutObject"},
		{s3test.Fault{Status: 400, Code: "RequestTimeout"}, 3, advice.Unreachable, "RequestTimeout"},
		{s3test.Fault{Status: 400, Code: "ExpiredToken"}, 3, advice.Authentication, "expired"},
		{s3test.Fault{Drop: true}, 3, advice.Unreachable, server.URL},
		{s3test.Fault{Status: 403}, 1, advice.Permission, "s3:PutObject"},
		{s3test.Fault{Status: 403, Code: "InvalidAccessKeyId"}, 1, advice.Authentication, "credentials"},
		{s3test.Fault{Status: 404}, 1, advice.NotFound, "s3.bucket.name"},
		{s3test.Fault{Status: 400, Code: "KMS.DisabledException"}, 1, advice.Permission, "kms:GenerateDataKey"},
		{s3test.Fault{Status: 501, Code: "NotImplemented"}, 1, advice.Configuration, "NotImplemented"},
		{s3test.Fault{Status: 301, Code: "PermanentRedirect",
			Header: http.Header{"X-Amz-Bucket-Region": {"eu-west-1"}}},
			1, advice.Configuration, "is in the region eu-west-1"},
	} {
		fault := server.Inject(tc.fault)
		err := put(t.Context(), c, "name", []byte("x"))
		fault.Release()
		want := map[int]connectors.Class{1: connectors.Configuration, 3: connectors.Transient}[tc.attempts]
		if err == nil || fault.Hits() != tc.attempts || connectors.ClassOf(err) != want ||
			advice.Of(err).Cause != tc.cause || !strings.Contains(err.Error(), tc.text) ||
			!strings.Contains(err.Error(), bucket) {
			t.Errorf("%+v: %d attempts, cause %s: %v", tc.fault, fault.Hits(), advice.Of(err).Cause, err)
		}
	}
	for status, fails := range map[int]bool{301: false, 400: false, 403: false, 404: true, 503: true} {
		fault := server.Inject(s3test.Fault{Status: status})
		if err := c.CheckBucket(t.Context()); (err != nil) != fails {
			t.Errorf("HeadBucket with the status %d: %v", status, err)
		}
		fault.Release()
	}
}

func TestOtherServersAreNotStores(t *testing.T) {
	welcome := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>Welcome</html>") })
	plain, secure := httptest.NewServer(welcome), httptest.NewTLSServer(welcome)
	defer plain.Close()
	defer secure.Close()
	for url, want := range map[string]advice.Cause{plain.URL: advice.Unreachable, secure.URL: advice.TLS,
		strings.TrimPrefix(plain.URL, "http://"): advice.TLS} {
		for _, body := range [][]byte{nil, twoParts()} {
			if err := put(t.Context(), open(t, url), "name", body); advice.Of(err).Cause != want {
				t.Errorf("%s: %v, want the cause %s", url, err, want)
			}
		}
	}
}

type failingBody struct{ error }

func (b failingBody) ReadAt([]byte, int64) (int, error) { return 0, b.error }

func TestFailedUploadsLeaveNothing(t *testing.T) {
	server, large := s3test.NewResponder(t), twoParts()
	c := open(t, server.URL, "s3.part.retries", "1")
	check := func(name string, ok bool, err error) {
		t.Helper()
		if server.Clear(); !ok || server.OpenUploads() != 0 || len(server.Keys(bucket)) != 0 {
			t.Errorf("%s: %v, with %d open uploads and the objects %v", name, err, server.OpenUploads(),
				server.Keys(bucket))
		}
	}
	for _, f := range []s3test.Fault{{Ops: []s3test.Op{s3test.UploadPart}, Skip: 1, Status: 500},
		{Ops: []s3test.Op{s3test.CompleteMultipartUpload}, Status: 200}} {
		server.Inject(f)
		err := put(t.Context(), c, "name", large)
		check(string(f.Ops[0]), connectors.IsRetriable(err), err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	held := server.Inject(s3test.Fault{Ops: []s3test.Op{s3test.UploadPart}, Hold: true, Status: 500})
	go func() { <-held.Reached(); cancel() }()
	err := put(ctx, c, "name", large)
	check("cancelled", errors.Is(err, context.Canceled), err)

	err = c.Put(t.Context(), "name", failingBody{iotest.ErrTimeout}, MinPartSize+1, engine.Upload{})
	check("unreadable", errors.Is(err, iotest.ErrTimeout) && !connectors.IsRetriable(err), err)
	err = c.Put(t.Context(), "name", strings.NewReader("short"), 6, engine.Upload{})
	check("short", errors.Is(err, io.ErrUnexpectedEOF), err)
}

func TestLostCompletionIsAnOutage(t *testing.T) {
	server := s3test.NewResponder(t)
	server.Inject(s3test.Fault{Ops: []s3test.Op{s3test.CompleteMultipartUpload}, Apply: true, Drop: true, Times: 1})
	if err := put(t.Context(), open(t, server.URL), "name", twoParts()); !connectors.IsRetriable(err) {
		t.Errorf("%v, want an outage", err)
	}
}

func TestCustomerKeyGoesWithEveryRequest(t *testing.T) {
	server, key := s3test.NewResponder(t), base64.StdEncoding.EncodeToString(make([]byte, 32))
	c := open(t, server.URL, "s3.ssea.name", "AES256", "s3.sse.customer.key", key)
	must(t, put(t.Context(), c, "name", twoParts()))
	body, err := c.Get(t.Context(), Object{Name: "name"}, 1, 1)
	must(t, err)
	body.Close()
	for _, r := range server.Requests() {
		if got := r.Header.Get("X-Amz-Server-Side-Encryption-Customer-Key"); got != key ||
			r.Header.Get("X-Amz-Server-Side-Encryption") != "" {
			t.Errorf("%s has the headers %v", r.Op, r.Header)
		}
	}
}

func TestKMSIsRequestedWithoutAKey(t *testing.T) {
	for _, name := range []string{"aws:kms", "aws:kms:dsse"} {
		server := s3test.NewResponder(t)
		must(t, put(t.Context(), open(t, server.URL, "s3.ssea.name", name), "name", nil))
		if got := server.Requests()[0].Header.Get("X-Amz-Server-Side-Encryption"); got != name {
			t.Errorf("the upload requests the encryption %q, want %q", got, name)
		}
	}
}

// TestAddresses looks at requests through a proxy, so none leaves the machine.
func TestAddresses(t *testing.T) {
	t.Setenv("AWS_ENDPOINT_URL", "")
	t.Setenv("AWS_ENDPOINT_URL_S3", "")
	seen := make(chan string, 1)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen <- r.RequestURI + " " + r.Header.Get("Proxy-Authorization")
		w.WriteHeader(http.StatusBadGateway)
	}))
	defer proxy.Close()
	for url, want := range map[string]string{"http://store.test/base": "http://store.test/base/bkt/name",
		"store.test:9000": "store.test:9000", "http://hosts.test": "http://bkt.hosts.test/name"} {
		c := open(t, url, "s3.proxy.url", proxy.URL, "s3.proxy.user", "u", "s3.proxy.password", "secret",
			"s3.part.retries", "0", "s3.path.style.access.enabled", fmt.Sprint(!strings.Contains(url, "hosts")))
		if err := put(t.Context(), c, "name", nil); !connectors.IsRetriable(err) ||
			strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", url, err)
		}
		if got := <-seen; !strings.HasPrefix(got, want) || !strings.HasSuffix(got, " Basic dTpzZWNyZXQ=") {
			t.Errorf("%s: the proxy got %s, want %s with a password", url, got, want)
		}
	}
}

// The Java classes take a private CA and a proxy from the worker's system properties, so a takeover needs them too.
func TestTrustStoreAndProxyOfTheJVM(t *testing.T) {
	const dir = "../../../../codec/tlsconfig/testdata/"
	accept := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("ETag", `"1"`) })
	secure, proxy := httptest.NewUnstartedServer(accept), httptest.NewServer(accept)
	defer proxy.Close()
	var err error
	secure.TLS, err = tlsconfig.New(map[string]string{"ssl.keystore.location": dir + "ca-first.p12",
		"ssl.keystore.password": "storepass"}, true)
	must(t, err)
	secure.StartTLS()
	defer secure.Close()
	refusing := httptest.NewServer(http.NotFoundHandler())
	defer refusing.Close()
	host, port, _ := net.SplitHostPort(proxy.Listener.Addr().String())
	const trust = " -Djavax.net.ssl.trustStore=" + dir + "trust.p12 -Djavax.net.ssl.trustStorePassword="
	for url, options := range map[string]string{
		secure.URL: trust + "storepass",
		// Without TLS, a trust store that cannot be read does not matter.
		refusing.URL: "-Dhttp.nonProxyHosts= -Dhttp.proxyHost=" + host + " -Dhttp.proxyPort=" + port + trust + "wrong",
	} {
		t.Setenv("KAFKA_OPTS", options)
		if err := put(t.Context(), open(t, url), "name", nil); err != nil {
			t.Errorf("%s: %v", options, err)
		}
	}
}

func TestAssumedRole(t *testing.T) {
	sts, server := awstest.Start(t), s3test.NewResponder(t)
	const role = "arn:aws:iam::1:role/archive"
	c := open(t, server.URL, "aws.access.key.id", awstest.StaticKey, providerSetting, assumeRoleProvider,
		roleSetting, role, ConfluentPrefix+"sts.role.external.id", "outer")
	if n := len(sts.Requests()); n != 0 {
		t.Fatalf("%d requests to STS before the first upload", n)
	}
	must(t, put(t.Context(), c, "a", nil))
	server.Inject(s3test.Fault{Status: 400, Code: "ExpiredToken", Times: 1})
	must(t, put(t.Context(), c, "b", nil))
	if r := sts.Requests(); len(r) != 2 || r[0].Form.Get("ExternalId") != "outer" {
		t.Errorf("STS got %v, want a request and a renewal", r)
	}
	if got := server.Requests()[0].Header.Get("Authorization"); !strings.Contains(got, awstest.RoleKey) {
		t.Errorf("the upload was signed with %s", got)
	}
	c.credentials.Invalidate()
	sts.Fail(http.StatusServiceUnavailable, "ServiceUnavailable")
	if err := put(t.Context(), c, "c", nil); !connectors.IsRetriable(err) {
		t.Errorf("with STS down: %v", err)
	}
	sts.Fail(http.StatusForbidden, "AccessDenied")
	if err := put(t.Context(), c, "c", nil); connectors.ClassOf(err) != connectors.Configuration ||
		!strings.Contains(err.Error(), "sts:AssumeRole on "+role) {
		t.Errorf("with the role denied: %v", err)
	}
}

// TestOnlyStalledRequestsTimeOut uploads to a server that reads 4 KiB every 5 s, and then responds or stays silent.
func TestOnlyStalledRequestsTimeOut(t *testing.T) {
	const size = 1 << 20
	for _, responds := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := open(t, "http://127.0.0.1:1")
			client, server := net.Pipe()
			defer server.Close()
			c.transport.http.DialContext = func(context.Context, string, string) (net.Conn, error) {
				return client, nil
			}
			go func() {
				for buffer := make([]byte, 4096); ; time.Sleep(5 * time.Second) {
					if n, err := server.Read(buffer); err != nil || bytes.HasSuffix(buffer[:n], []byte("\xff")) {
						break
					}
				}
				if responds {
					fmt.Fprint(server, "HTTP/1.1 200 OK\r\nETag: \"1\"\r\nContent-Length: 0\r\n\r\n")
				}
			}()
			start := time.Now()
			err := put(t.Context(), c, "name", append(make([]byte, size), 0xff))
			if took := time.Since(start); took < 20*time.Minute || took > 24*time.Minute || (err == nil) != responds ||
				!responds && (!connectors.IsRetriable(err) || !strings.Contains(err.Error(), "timed out")) {
				t.Errorf("responds=%v: %v after %v", responds, err, took)
			}
		})
	}
}
