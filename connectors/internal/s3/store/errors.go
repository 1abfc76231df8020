package store

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/engine"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/redact"
)

// The errors of [Client.Get] and [Client.Stat] that concern one object.
var (
	ErrNotFound = engine.ErrNotFound
	ErrChanged  = errors.New("the object was replaced")
	// ErrArchived is the error for an object in a storage class such as Glacier.
	ErrArchived = errors.New("the object is archived, and must be restored in the store before it can be read")
)

// errBody stands for a read error that a guardedBody has kept.
var errBody = errors.New("the object's contents are unreadable")

// operation is a request of S3's API and the IAM action that it needs.
type operation struct{ name, action string }

var (
	headBucket     = operation{"HeadBucket", "s3:ListBucket"}
	listObjects    = operation{"ListObjectsV2", "s3:ListBucket"}
	getObject      = operation{"GetObject", "s3:GetObject"}
	headObject     = operation{"HeadObject", "s3:GetObject"}
	putObject      = operation{"PutObject", "s3:PutObject"}
	createUpload   = operation{"CreateMultipartUpload", "s3:PutObject"}
	uploadPart     = operation{"UploadPart", "s3:PutObject"}
	completeUpload = operation{"CompleteMultipartUpload", "s3:PutObject"}
	putTags        = operation{"PutObjectTagging", "s3:PutObjectTagging"}
)

// credentialsError is an error of the credentials' source, not of the store.
type credentialsError struct{ error }

func (e *credentialsError) Unwrap() error { return e.error }

func isCredentialsError(err error) bool {
	_, ok := errors.AsType[*credentialsError](err)
	return ok
}

// response describes an error response. The status is 0 if there was no response.
type response struct {
	status                int
	code, message, region string
}

func responseOf(err error) (r response) {
	var failed interface{ HTTPResponse() *smithyhttp.Response }
	if errors.As(err, &failed) && failed.HTTPResponse() != nil && failed.HTTPResponse().Response != nil {
		r.status, r.region = failed.HTTPResponse().StatusCode, failed.HTTPResponse().Header.Get("X-Amz-Bucket-Region")
	}
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		r.code, r.message = api.ErrorCode(), api.ErrorMessage()
	}
	return r
}

func (r response) String() string {
	return strings.TrimSpace(fmt.Sprintf("status %d %.60s", r.status, redact.Printable(r.code)))
}

// detail is String with the server's message.
func (r response) detail() string {
	if r.message == "" || r.message == r.code {
		return r.String()
	}
	return fmt.Sprintf("%s: %.600s", r, redact.Printable(r.message))
}

// bare reports whether the response has no S3 error. The SDK then leaves the code empty or derives it from the status.
func (r response) bare() bool {
	return r.code == "" || r.code == strings.ReplaceAll(http.StatusText(r.status), " ", "")
}

func (r response) expired() bool {
	return r.code == "ExpiredToken" || r.code == "ExpiredTokenException" || r.code == "TokenRefreshRequired"
}

// uploadLost reports whether only a new multipart upload can succeed. A lost response to its completion leads here.
func (r response) uploadLost() bool { return r.code == "NoSuchUpload" || r.code == "InvalidPart" }

func (r response) throttled() bool {
	return r.status == http.StatusTooManyRequests || r.code == "SlowDown" || r.code == "RequestLimitExceeded" ||
		strings.Contains(r.code, "Throttl")
}

// badCredentials reports whether the store does not know the key or the signature is wrong. Garage has no code for
// either.
func (r response) badCredentials() bool {
	return r.code == "InvalidAccessKeyId" || r.code == "SignatureDoesNotMatch" || r.code == "InvalidToken" ||
		r.status == http.StatusUnauthorized || strings.HasPrefix(r.message, "Forbidden: No such key") ||
		strings.HasPrefix(r.message, "Forbidden: Invalid signature")
}

// wantsDigest reports whether an upload was rejected because it had no checksum, as with Object Lock.
func (r response) wantsDigest() bool {
	return r.status == http.StatusBadRequest && (r.code == "MissingContentMD5" ||
		r.code == "InvalidRequest" && strings.Contains(strings.ToLower(r.message), "content-md5"))
}

// temporary reports whether the same request may succeed later.
func (r response) temporary() bool {
	switch r.code {
	case "RequestTimeout", "RequestTimeTooSkewed", "OperationAborted", "ConditionalRequestConflict", "IncompleteBody",
		"BadDigest", "InternalError", "IDPCommunicationError", "KMS.KMSInternalException",
		"KMS.DependencyTimeoutException":
		return true
	}
	return r.status < 300 || r.status == http.StatusTemporaryRedirect || r.status == http.StatusRequestTimeout ||
		r.status >= 500 && r.status != http.StatusNotImplemented || r.throttled() || r.expired() || r.uploadLost()
}

// classify turns an error of the SDK into an outage or a configuration error. It does not wrap err, whose text
// changes with each request.
func (c *Client) classify(op operation, err error) error {
	r, names := responseOf(err), c.config.Settings
	subject := fmt.Sprintf("%s on the bucket %s", op.name, c.config.Bucket)
	if cause, ok := errors.AsType[*credentialsError](err); ok {
		return c.credentialsFailure(r, cause)
	}
	switch {
	case errors.Is(err, errBody):
		return errBody
	case errors.Is(err, engine.ErrConflict):
		return err
	case r.status < 300 && r.code == "":
		return c.networkFailure(subject, err)
	case r.throttled():
		return outage(advice.Throttled, "The store limits the request rate. Larger objects need fewer requests.",
			"%s is throttled (%s)", subject, r)
	case r.expired():
		return outage(advice.Authentication, "Renew the worker's temporary AWS credentials.",
			"%s failed because the credentials have expired (%s)", subject, r)
	case r.code == "RequestTimeTooSkewed":
		return outage(advice.Authentication, "Correct the worker's clock.", "%s failed (%s)", subject, r)
	case r.temporary():
		return outage(advice.Unreachable, "Check the store's health. The task continues when the store recovers.",
			"%s failed (%s)", subject, r)
	case op == getObject && r.code == "NoSuchKey", op == headObject && r.status == http.StatusNotFound:
		return ErrNotFound
	case op == getObject && r.status == http.StatusPreconditionFailed:
		return ErrChanged
	case op == getObject && r.code == "InvalidObjectState":
		return ErrArchived
	case strings.HasPrefix(r.code, "kms:"): // MinIO's codes, of which one has the status 404
		return refusal(advice.Configuration, advice.Restart("Correct the KMS key or the store's KMS, then restart the "+
			"connector."), "%s failed: the store cannot use the KMS key (%s)", subject, r.detail())
	case r.code == "NoSuchBucket" || r.status == http.StatusNotFound && r.code != "NoSuchKey":
		return c.missingBucket(r)
	case r.code == "XMinioInvalidObjectName" || r.code == "XMinioInvalidResourceName":
		return refusal(advice.Configuration, advice.Restart("Correct the setting or the field that the name comes "+
			"from, then restart the connector."), "%s is rejected: this store does not allow \"//\" or the "+
			"directories \".\" and \"..\" in a name, and limits a directory's name to 255 bytes (%s)", subject, r)
	case r.status == http.StatusBadRequest && r.bare() && strings.HasPrefix(c.config.Endpoint, "http://"):
		return refusal(advice.TLS, advice.Edit("Start the URL with https:// if the store uses TLS.", names.Endpoint),
			"%s is rejected without an S3 error (%s); the server may expect https (setting %s)", subject, r,
			names.Endpoint)
	case r.status == http.StatusMovedPermanently || r.code == "AuthorizationHeaderMalformed" ||
		r.code == "IllegalLocationConstraintException":
		cure := advice.Edit("Set the bucket's region.", names.Region)
		if region := fmt.Sprintf("%.40s", redact.Printable(r.region)); region != "" && region != c.config.Region {
			cure = advice.Set("The bucket is in the region "+region+".", names.Region, region)
		}
		return refusal(advice.Configuration, cure, "the bucket %s is not in the region %s (setting %s; %s). %s",
			c.config.Bucket, c.config.Region, names.Region, r.detail(), cure.Text)
	case r.badCredentials():
		return refusal(advice.Authentication, advice.Edit("Correct the credentials.", names.AccessKey, names.SecretKey),
			"%s failed: the store rejects the credentials (%s)", subject, r.detail())
	case strings.HasPrefix(r.code, "KMS.") || strings.Contains(r.message, "kms:"):
		return refusal(advice.Permission, advice.Restart("Enable the KMS key and allow the role kms:GenerateDataKey "+
			"and kms:Decrypt on it, then restart the connector."),
			"%s failed: the role needs kms:GenerateDataKey and kms:Decrypt on an enabled KMS key (%s)", subject,
			r.detail())
	case r.status == http.StatusForbidden:
		action := op.action
		if c.config.ACL != "" && action == putObject.action {
			action += " and s3:PutObjectAcl"
		}
		return refusal(advice.Permission, advice.Restart("Allow "+action+" on the bucket, then restart the connector."),
			"%s is denied: the role needs %s (%s)", subject, action, r.detail())
	}
	return refusal(advice.Configuration, advice.Restart("Change the setting that the store rejects, or the bucket, "+
		"then restart the connector."), "%s is rejected (%s)", subject, r.detail())
}

func (c *Client) missingBucket(r response) error {
	names := c.config.Settings
	cure, place := advice.Edit("Create the bucket, or correct its name.", names.Bucket), ""
	if c.config.Endpoint != "" {
		cure = advice.Edit("Create the bucket, or correct its name or the URL. The URL must not include the bucket.",
			names.Bucket, names.Endpoint)
		place = " at " + c.config.Endpoint
	}
	return refusal(advice.NotFound, cure, "the bucket %s (setting %s) does not exist%s (%s)", c.config.Bucket,
		names.Bucket, place, r)
}

func (c *Client) credentialsFailure(r response, err error) error {
	names := c.config.Settings
	if r.status >= 300 && r.temporary() || r.status == 0 && connectors.IsOutage(err) {
		reason := r.String()
		if r.status == 0 {
			reason = networkReason(err)
		}
		return outage(advice.Authentication, fmt.Sprintf("Check that the worker reaches the source of its AWS "+
			"credentials, or set %s and %s.", names.AccessKey, names.SecretKey),
			"the AWS credentials for the bucket %s are unavailable (%s)", c.config.Bucket, reason)
	}
	if role := c.config.Credentials.RoleARN; role != "" && r.status == http.StatusForbidden {
		return refusal(advice.Permission, advice.Restart("Allow sts:AssumeRole on the role, check its trust policy "+
			"and the external id, then restart the connector."), "sts:AssumeRole on %s is denied (%s)", role,
			r.detail())
	}
	return refusal(advice.Authentication, advice.Edit("Set the keys, or give the worker an AWS role.",
		names.AccessKey, names.SecretKey), "there are no AWS credentials for the bucket %s: %v", c.config.Bucket, err)
}

func (c *Client) networkFailure(subject string, err error) error {
	names := c.config.Settings
	if proxy, ok := errors.AsType[*proxyError](err); ok {
		if errors.Is(err, errProxyLogin) {
			return refusal(advice.Authentication, advice.Restart("Correct the proxy's user and password, then restart "+
				"the connector."), "%s failed at the proxy %s: %v", subject, proxy.address, errProxyLogin)
		}
		return outage(advice.Unreachable, "Check the proxy and its URL, which needs http:// if the proxy has no TLS.",
			"%s failed at the proxy %s: %s", subject, proxy.address, networkReason(err))
	}
	if cert, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return refusal(advice.TLS, advice.Restart("Add the store's CA to the worker's trusted certificates "+
			"(-Djavax.net.ssl.trustStore if that is set, else SSL_CERT_FILE), or correct "+names.Endpoint+"."),
			"%s failed: %v", subject, cert)
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return refusal(advice.TLS, advice.Edit("Start the URL with http:// if the store has no TLS.", names.Endpoint),
			"%s failed: the server does not use TLS (setting %s)", subject, names.Endpoint)
	}
	// The SDK has no error type for its endpoint rules, which reject regions, bucket names and combinations.
	if _, rule, ok := strings.Cut(err.Error(), "failed to resolve service endpoint, "); ok {
		return refusal(advice.Configuration, advice.Edit("Correct the bucket, the region or the URL.",
			names.Bucket, names.Region, names.Endpoint), "%s has no valid endpoint: %s", subject, rule)
	}
	if c.config.Endpoint != "" {
		subject += " at " + c.config.Endpoint
	}
	return outage(advice.Unreachable, "Check that the store runs and that the worker reaches it (setting "+
		names.Endpoint+").", "%s failed: %s", subject, networkReason(err))
}

// networkReason returns the innermost cause, which names no ephemeral port and no request id.
func networkReason(err error) string {
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		return "the host " + dns.Name + " cannot be resolved"
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return "the connection was closed"
	}
	for inner := err; inner != nil; inner = errors.Unwrap(err) {
		err = inner
	}
	return fmt.Sprintf("%.200s", redact.Printable(err.Error()))
}

func outage(cause advice.Cause, cure, format string, args ...any) error {
	return advice.With(connectors.Retriable(fmt.Errorf(format, args...)), cause, advice.Outside(cure))
}

func refusal(cause advice.Cause, cure advice.Cure, format string, args ...any) error {
	return advice.With(connectors.ConfigError("%s", fmt.Sprintf(format, args...)), cause, cure)
}
