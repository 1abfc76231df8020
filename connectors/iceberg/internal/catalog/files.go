package catalog

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/engine"
	"github.com/troupeio/troupe/connectors/internal/s3/store"
	"github.com/troupeio/troupe/internal/awsauth"
	"github.com/troupeio/troupe/internal/retry"
)

// maxBuckets bounds the cache of clients, to which vended credentials add with each load.
const maxBuckets = 32

// buckets caches S3 clients by their configuration.
type buckets struct {
	mu      sync.Mutex // guards clients
	clients map[store.Config]*store.Client
}

func (b *buckets) get(config store.Config) (*store.Client, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if c := b.clients[config]; c != nil {
		return c, nil
	}
	if b.clients == nil || len(b.clients) >= maxBuckets {
		b.reset()
	}
	c, err := store.New(config)
	b.clients[config] = c
	return c, err
}

func (b *buckets) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reset()
}

// reset closes the idle connections. Requests in flight continue.
func (b *buckets) reset() {
	for _, c := range b.clients {
		if c != nil {
			c.Close()
		}
	}
	b.clients = make(map[store.Config]*store.Client)
}

// awsCredentials returns the credentials of the service "rest." or "s3.".
func awsCredentials(p map[string]string, service string) awsauth.Options {
	o := awsauth.Options{AccessKeyID: p[service+"access-key-id"], SecretAccessKey: p[service+"secret-access-key"],
		SessionToken: p[service+"session-token"], Region: cmp.Or(p["client.region"], p["s3.region"],
			p["client.assume-role.region"], os.Getenv("AWS_REGION"), p["rest.signing-region"], "us-east-1")}
	if o.AccessKeyID == "" {
		o.RoleARN, o.ExternalID = p["client.assume-role.arn"], p["client.assume-role.external-id"]
		o.SessionName = p["client.assume-role.session-name"]
	}
	return o
}

func bucketConfig(bucket string, p map[string]string) store.Config {
	credentials := awsCredentials(p, "s3.")
	c := store.Config{Bucket: bucket, Region: credentials.Region, Credentials: credentials, Endpoint: p["s3.endpoint"],
		PathStyle: isTrue(p["s3.path-style-access"]), ACL: p["s3.acl"], PartSize: 32 << 20,
		Attempts: 3, Backoff: retry.Backoff{Initial: 200 * time.Millisecond, Max: time.Second, Jitter: 0.2},
		Settings: store.SettingNames{Bucket: prefix + "warehouse", Region: prefix + "client.region",
			Endpoint: prefix + "s3.endpoint", AccessKey: prefix + "s3.access-key-id",
			SecretKey: prefix + "s3.secret-access-key"}}
	switch key := p["s3.sse.key"]; strings.ToLower(p["s3.sse.type"]) {
	case "s3":
		c.Encryption = "AES256"
	case "kms":
		c.Encryption, c.KMSKey = "aws:kms", key
	case "dsse-kms":
		c.Encryption, c.KMSKey = "aws:kms:dsse", key
	case "custom":
		c.Encryption, c.CustomerKey = "AES256", configdef.NewPassword(key)
	}
	return c
}

// locate returns the client and the object's name for a location, which is not percent-encoded.
func (t *Table) locate(location string) (*store.Client, string, error) {
	scheme, rest, _ := strings.Cut(location, "://")
	if scheme != "s3" && scheme != "s3a" && scheme != "s3n" {
		return nil, "", connectors.ConfigError("%.200q is not in S3; other storage needs the connector's jar", location)
	}
	var vended credential
	for _, c := range t.credentials {
		if strings.HasPrefix(location, c.Prefix) && len(c.Prefix) >= len(vended.Prefix) {
			vended = c
		}
	}
	bucket, name, _ := strings.Cut(rest, "/")
	client, err := t.client.buckets.get(bucketConfig(bucket, Merge(*t.client.merged.Load(), t.config, vended.Config)))
	return client, name, err
}

// CheckStorage returns an error if the sink does not support the table's storage. It sends no request.
func (t *Table) CheckStorage() error {
	_, _, err := t.locate(t.Location)
	return err
}

// Body is the contents of a file.
type Body interface {
	io.ReaderAt
	Size() int64
}

// Upload writes a file.
func (t *Table) Upload(ctx context.Context, location string, body Body) error {
	client, name, err := t.locate(location)
	if err != nil {
		return err
	}
	return client.Put(ctx, name, body, body.Size(), engine.Upload{})
}

// Download copies length bytes of a file from offset, or all the rest if length is negative.
func (t *Table) Download(ctx context.Context, to io.Writer, location string, offset, length int64) error {
	client, name, err := t.locate(location)
	if err != nil {
		return err
	}
	body, err := client.Get(ctx, store.Object{Name: name}, offset, length)
	if err == nil {
		defer body.Close()
		_, err = io.Copy(to, body)
	}
	if err != nil && !connectors.IsRetriable(err) { // the text of an outage must not vary
		return fmt.Errorf("reading %s: %w", location, err)
	}
	return err
}

// Read is Download into memory.
func (t *Table) Read(ctx context.Context, location string, offset, length int64) ([]byte, error) {
	var b bytes.Buffer
	err := t.Download(ctx, &b, location, offset, length)
	return b.Bytes(), err
}
