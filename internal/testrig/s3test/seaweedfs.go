package s3test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/smithy-go/encoding/httpbinding"

	"github.com/troupeio/troupe/internal/testrig/daemon"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// EnvServer holds the address of a SeaweedFS that tests share.
const EnvServer = "TROUPE_TEST_SEAWEEDFS"

const seaweedVersion = "4.18" // as in scripts/test-deps.sh

// Server is a SeaweedFS on loopback ports. It does not keep "//" in keys.
type Server struct {
	daemon.Daemon
	URL string
}

// Addr returns the host and port of the S3 endpoint.
func (s *Server) Addr() string { return strings.TrimPrefix(s.URL, "http://") }

// Run starts a server. The caller closes it.
func Run(ctx context.Context) (*Server, error) {
	Isolate()
	installed, err := daemon.Installed("seaweedfs", seaweedVersion)
	if err != nil {
		return nil, err
	}
	ports, err := tcptest.FreePorts(8)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "troupe-seaweedfs")
	if err != nil {
		return nil, err
	}
	args := []string{"server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-master.volumeSizeLimitMB=256", "-volume.max=1000", "-volume.minFreeSpace=0", "-volume.preStopSeconds=0",
		"-s3", "-s3.config=s3.json", "-s3.port.iceberg=0",
		"-filer.localSocket=" + filepath.Join(dir, "filer.sock"), "-s3.localSocket=" + filepath.Join(dir, "s3.sock")}
	for i, part := range []string{"s3", "master", "volume", "filer"} {
		args = append(args, fmt.Sprintf("-%s.port=%d", part, ports[2*i]),
			fmt.Sprintf("-%s.port.grpc=%d", part, ports[2*i+1]))
	}
	s := &Server{URL: fmt.Sprintf("http://127.0.0.1:%d", ports[0])}
	// By default each bucket takes seven volumes. The log files go to TMPDIR.
	s.Spec = kafkatest.ProcessSpec{Path: filepath.Join(installed, "bin", "weed"), Args: args, Dir: dir,
		Env: []string{"WEED_MASTER_VOLUME_GROWTH_COPY_1=1", "TMPDIR=" + dir}}
	s.Ready = s.ready
	if err = os.WriteFile(filepath.Join(dir, "s3.json"), identities(), 0o600); err == nil {
		err = s.Start(ctx)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func identities() []byte {
	identity := func(key, actions string) string {
		return fmt.Sprintf(`{"name":%q,"credentials":[{"accessKey":%[1]q,"secretKey":%q}],"actions":[%s]}`,
			key, SecretKey, actions)
	}
	return fmt.Appendf(nil, `{"identities":[%s,%s,%s]}`, identity(AccessKey, `"Admin","Read","Write","List","Tagging"`),
		identity(ReadOnlyAccessKey, `"Read","List"`), identity(WriteOnlyAccessKey, `"Write"`))
}

// ready writes two objects. The S3 port opens before a volume server has registered, and a master that has created its
// first volume delays all further writes until it is 15 seconds old.
func (s *Server) ready(ctx context.Context) error {
	b := &Bucket{s.URL, "ready"}
	_, created := b.do(ctx, http.MethodPut, "", nil, nil) // fails after a restart, when the bucket exists
	for range 2 {
		if _, err := b.do(ctx, http.MethodPut, "probe", nil, make([]byte, 4096)); err != nil {
			return errors.Join(created, err)
		}
	}
	return nil
}

// Start starts a server for one test, which may kill and restart it. It skips the test under -short.
func Start(t testing.TB) *Server {
	t.Helper()
	tier.Integration(t)
	s, err := Run(t.Context())
	daemon.Check(t, err)
	t.Cleanup(s.Close)
	return s
}

// Bucket is a bucket of a SeaweedFS.
type Bucket struct{ URL, Name string }

// NewBucket creates a bucket on the server that [EnvServer] names, and deletes it when the test ends. Without the
// variable it starts a server for this test. It skips the test under -short.
func NewBucket(t testing.TB) *Bucket {
	t.Helper()
	tier.Integration(t)
	Isolate()
	addr := daemon.SharedAddr(t, EnvServer)
	if addr == "" {
		return Start(t).NewBucket(t)
	}
	b := (&Server{URL: "http://" + addr}).NewBucket(t)
	t.Cleanup(func() {
		if _, err := b.do(context.Background(), http.MethodDelete, "", nil, nil); err != nil {
			t.Errorf("deleting the bucket: %v", err)
		}
	})
	return b
}

// NewBucket creates a bucket with a unique name.
func (s *Server) NewBucket(t testing.TB) *Bucket {
	t.Helper()
	b := &Bucket{s.URL, "t" + strings.ToLower(rand.Text()[:12])}
	b.must(t, http.MethodPut, "", nil, nil)
	return b
}

// Put stores an object.
func (b *Bucket) Put(t testing.TB, key string, body []byte) {
	t.Helper()
	b.must(t, http.MethodPut, key, nil, body)
}

// Keys returns the sorted keys.
func (b *Bucket) Keys(t testing.TB) (keys []string) {
	t.Helper()
	query := url.Values{"list-type": {"2"}}
	for {
		var page listing
		daemon.Check(t, xml.Unmarshal(b.must(t, http.MethodGet, "", query, nil), &page))
		for _, o := range page.Contents {
			keys = append(keys, o.Key)
		}
		if !page.IsTruncated {
			slices.Sort(keys)
			return keys
		}
		query.Set("continuation-token", page.NextContinuationToken)
	}
}

// Objects returns the objects, sorted by key, without tags and headers.
func (b *Bucket) Objects(t testing.TB) (objects []Object) {
	t.Helper()
	for _, key := range b.Keys(t) {
		objects = append(objects, Object{Bucket: b.Name, Key: key, Body: b.must(t, http.MethodGet, key, nil, nil)})
	}
	return objects
}

func (b *Bucket) must(t testing.TB, method, key string, query url.Values, body []byte) []byte {
	t.Helper()
	res, err := b.do(context.Background(), method, key, query, body)
	daemon.Check(t, err)
	return res
}

// client keeps no idle connection, so that it leaves no goroutine and survives a restart of the server.
var client = &http.Client{Timeout: 2 * time.Minute,
	Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true}}

// do sends a signed request for an object, or for the bucket if key is empty.
func (b *Bucket) do(ctx context.Context, method, key string, query url.Values, body []byte) ([]byte, error) {
	target := b.URL + "/" + b.Name
	if key != "" {
		target += "/" + httpbinding.EscapePath(key, false)
	}
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.URL.RawQuery = query.Encode()
	hash := fmt.Sprintf("%x", sha256.Sum256(body))
	req.Header.Set("X-Amz-Content-Sha256", hash)
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	credentials := aws.Credentials{AccessKeyID: AccessKey, SecretAccessKey: SecretKey}
	if err := signer.SignHTTP(ctx, credentials, req, hash, "s3", Region, time.Now()); err != nil {
		return nil, err
	}
	res, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	content, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %s: %s", method, target, res.Status, content)
	}
	return content, err
}
