package store

import (
	"context"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// selectAWSEndpoint applies the worker's choice of FIPS and dual-stack endpoints.
func selectAWSEndpoint(o *s3.Options) {
	if strings.EqualFold(os.Getenv("AWS_USE_FIPS_ENDPOINT"), "true") {
		// These endpoints need the bucket in the host name.
		o.EndpointOptions.UseFIPSEndpoint, o.UsePathStyle = aws.FIPSEndpointStateEnabled, false
	}
	if strings.EqualFold(os.Getenv("AWS_USE_DUALSTACK_ENDPOINT"), "true") {
		o.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateEnabled
	}
}

// adaptToOtherStores avoids the habits of the SDK that only AWS is sure to accept.
func adaptToOtherStores(o *s3.Options) {
	// Many other stores reject the checksums that AWS introduced in 2025, or store them as part of the object.
	o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
	o.HTTPSignerV4 = portableSigner{o.HTTPSignerV4}
}

// portableSigner leaves Accept-Encoding out of the signature, because Google Cloud Storage changes that header before
// it verifies a request. It also removes the SDK's parameter x-id, which is not part of the S3 API.
type portableSigner struct{ next s3.HTTPSignerV4 }

func (s portableSigner) SignHTTP(ctx context.Context, credentials aws.Credentials, r *http.Request,
	payloadHash, service, region string, at time.Time, options ...func(*v4.SignerOptions)) error {
	const header = "Accept-Encoding"
	if encoding := r.Header.Get(header); encoding != "" {
		r.Header.Del(header)
		defer r.Header.Set(header, encoding)
	}
	query := r.URL.Query()
	query.Del("x-id")
	r.URL.RawQuery = query.Encode()
	return s.next.SignHTTP(ctx, credentials, r, payloadHash, service, region, at, options...)
}
