// Package store is the S3 client of the sinks and of the restore source.
//
// Its methods return an outage as a retriable error whose text stays the same while the outage lasts. Every other
// refusal of the store is a configuration error. Both carry advice. A cancelled context gives the context's error.
package store

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/awsauth"
	"github.com/troupeio/troupe/internal/retry"
)

// Limits of S3.
const (
	MinPartSize = 5 << 20
	maxParts    = 10000
)

// Config describes the connection to one bucket.
type Config struct {
	Bucket, Region        string
	Endpoint              string // "": AWS; without a scheme: https
	PathStyle, Accelerate bool
	Credentials           awsauth.Options

	Proxy, ProxyUser string
	ProxyPassword    configdef.Password

	Encryption  string             // the value of x-amz-server-side-encryption
	KMSKey      string             // used with aws:kms and aws:kms:dsse
	CustomerKey configdef.Password // in base64; used with AES256
	ACL         string
	SendDigest  bool
	PartSize    int64 // a larger object is uploaded in parts

	Attempts int           // of one request
	Backoff  retry.Backoff // between the attempts
	Pause    time.Duration // how long the caller should wait after an outage
	Stall    time.Duration // how long a request may make no progress; 0: a minute

	Settings SettingNames
}

// SettingNames are the names of a connector's settings, for errors and advice.
type SettingNames struct{ Bucket, Region, Endpoint, AccessKey, SecretKey string }

// Client accesses one bucket. It is safe for concurrent use.
type Client struct {
	config      Config
	api         *s3.Client
	transport   *transport
	credentials *awsauth.Cache
	// digestRequired reports whether the store has rejected an upload without Content-MD5.
	digestRequired atomic.Bool
	// unsupported has each conditionKind that the store has rejected.
	unsupported sync.Map

	// The headers of encryption with a customer key, or nil.
	keyAlgorithm, key, keyDigest *string
}

// New returns a client. It sends no request and looks for no credentials.
func New(config Config) (*Client, error) {
	config.Endpoint = cmp.Or(config.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"))
	config.Credentials.Region = config.Region
	c := &Client{config: config, credentials: awsauth.New(config.Credentials).Cached()}
	var err error
	if c.transport, err = newTransport(config); err != nil {
		return nil, connectors.ConfigError("%w", err)
	}
	options := s3.Options{
		Region: config.Region, UsePathStyle: config.PathStyle, UseAccelerate: config.Accelerate,
		Credentials: aws.CredentialsProviderFunc(c.retrieve), HTTPClient: c.transport, Retryer: aws.NopRetryer{},
		RequestChecksumCalculation:   aws.RequestChecksumCalculationWhenSupported,
		ResponseChecksumValidation:   aws.ResponseChecksumValidationWhenRequired,
		ContinueHeaderThresholdBytes: -1,
	}
	adapt := selectAWSEndpoint
	if config.Endpoint != "" {
		u, err := ParseURL(config.Endpoint)
		if err != nil {
			return nil, connectors.ConfigError("%s: %w", config.Settings.Endpoint, err)
		}
		options.BaseEndpoint, adapt = new(u.String()), adaptToOtherStores
	}
	if key := config.CustomerKey.Reveal(); key != "" && config.Encryption == "AES256" {
		raw, err := decodeCustomerKey(key)
		if err != nil {
			return nil, connectors.ConfigError("the customer key: %w", err)
		}
		sum := md5.Sum(raw)
		c.keyAlgorithm, c.key, c.keyDigest = new("AES256"), &key, new(base64.StdEncoding.EncodeToString(sum[:]))
		c.config.Encryption = ""
	}
	if !strings.HasPrefix(config.Encryption, "aws:kms") {
		c.config.KMSKey = ""
	}
	c.api = s3.New(options, adapt)
	return c, nil
}

// Close closes the idle connections.
func (c *Client) Close() { c.transport.http.CloseIdleConnections() }

// ParseURL parses an endpoint. Its errors do not quote the text, which may hold a password.
func ParseURL(text string) (*url.URL, error) {
	u, err := parseHTTP(text)
	if err == nil && (u.User != nil || u.RawQuery != "" || u.Fragment != "") {
		return nil, errors.New("the URL must not have a user, a query or a fragment")
	}
	return u, err
}

func parseHTTP(text string) (*url.URL, error) {
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errors.New("the value is not an http or https URL")
	}
	return u, nil
}

func decodeCustomerKey(text string) ([]byte, error) {
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(raw) != 32 {
		return nil, errors.New("the value is not a key of 32 bytes in base64")
	}
	return raw, nil
}

// checkBucketName rejects a URL or a path, for which stores report a wrong signature.
func checkBucketName(name string) error {
	if strings.Contains(name, "/") && !strings.HasPrefix(name, "arn:") {
		return errors.New("give only the bucket's name, without s3:// and without a directory, which belongs in " +
			"topics.dir")
	}
	return nil
}

// CheckBucket returns an error if the bucket does not exist or the store is unreachable. A refusal is not an error,
// because many roles may only write.
func (c *Client) CheckBucket(ctx context.Context) error {
	return c.do(ctx, headBucket, func() error {
		_, err := c.api.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: &c.config.Bucket})
		if r := responseOf(err); r.status != 0 && r.status != 404 && !r.temporary() && !isCredentialsError(err) {
			return nil
		}
		return err
	})
}

// do sends a request up to Attempts times, and classifies its last error.
func (c *Client) do(ctx context.Context, op operation, request func() error) error {
	for attempt := 1; ; attempt++ {
		err := request()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		r := responseOf(err)
		if r.expired() {
			c.credentials.Invalidate()
		}
		// The caller can report an outage only when do returns, so a stalled request is not repeated here.
		last := attempt >= c.config.Attempts || r.uploadLost() || errors.Is(err, errStalled)
		if err = c.classify(op, err); last || !connectors.IsRetriable(err) {
			return err
		}
		if !retry.Sleep(ctx, c.config.Backoff.Delay(attempt-1)) {
			return ctx.Err()
		}
	}
}

func (c *Client) retrieve(ctx context.Context) (aws.Credentials, error) {
	ctx, cancel := context.WithTimeout(ctx, c.transport.stall)
	defer cancel()
	found, err := c.credentials.Retrieve(ctx)
	if err != nil {
		return found, &credentialsError{err}
	}
	return found, nil
}

// optional returns nil for the empty string.
func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
