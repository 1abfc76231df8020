package awsauth

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"time"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// credentialsTimeout bounds a signer's lookup of credentials.
const credentialsTimeout = 30 * time.Second

// Signer signs HTTP requests with Signature Version 4. It is an httpclient.Authorizer.
type Signer struct {
	signer          *v4.Signer
	credentials     *Cache
	region, service string
	classify        func(error) error
}

// NewSigner returns a signer for a service in the region of o. classify wraps the error of a lookup of credentials.
func NewSigner(o Options, service string, classify func(error) error) *Signer {
	return &Signer{v4.NewSigner(), New(o).Cached(), o.Region, service, classify}
}

// Authorize adds the signature of a request and its body.
func (s *Signer) Authorize(ctx context.Context, r *http.Request, body [][]byte) error {
	ctx, cancel := context.WithTimeout(ctx, credentialsTimeout)
	defer cancel()
	credentials, err := s.credentials.Retrieve(ctx)
	if err != nil {
		return s.classify(fmt.Errorf("getting AWS credentials: %w", err))
	}
	hash := sha256.New()
	for _, part := range body {
		hash.Write(part)
	}
	payload := hex.EncodeToString(hash.Sum(nil))
	r.Header.Set("X-Amz-Content-Sha256", payload) // OpenSearch Serverless requires it
	return s.signer.SignHTTP(ctx, credentials, r, payload, s.service, s.region, time.Now())
}
