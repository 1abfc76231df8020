package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/engine"
)

// Object is an entry of a listing.
type Object struct {
	Name     string
	Size     int64
	ETag     string
	Modified time.Time
}

// Listing selects objects.
type Listing struct{ Prefix, StartAfter string }

// List calls page for each page of a listing, in the byte order of the names. An error of page ends the listing and
// is returned unchanged.
func (c *Client) List(ctx context.Context, l Listing, page func([]Object) error) error {
	in := s3.ListObjectsV2Input{Bucket: &c.config.Bucket, Prefix: optional(l.Prefix),
		StartAfter: optional(l.StartAfter), EncodingType: types.EncodingTypeUrl} // XML cannot hold every name
	for {
		var out *s3.ListObjectsV2Output
		err := c.do(ctx, listObjects, func() (err error) {
			request := in
			if out, err = c.api.ListObjectsV2(ctx, &request); err != nil {
				return err
			}
			if next := aws.ToString(out.NextContinuationToken); aws.ToBool(out.IsTruncated) &&
				(next == "" || next == aws.ToString(in.ContinuationToken)) {
				return errors.New("the listing is incomplete and has no next page")
			}
			return nil
		})
		if err != nil {
			return err
		}
		objects := make([]Object, len(out.Contents))
		for i, o := range out.Contents {
			objects[i] = Object{listedName(out, o.Key), aws.ToInt64(o.Size), aws.ToString(o.ETag),
				aws.ToTime(o.LastModified)}
		}
		if err := page(objects); err != nil || !aws.ToBool(out.IsTruncated) {
			return err
		}
		in.ContinuationToken = out.NextContinuationToken
	}
}

// listedName decodes a name of a listing, unless the store has ignored the request to encode names.
func listedName(out *s3.ListObjectsV2Output, name *string) string {
	if out.EncodingType == types.EncodingTypeUrl {
		if decoded, err := url.QueryUnescape(aws.ToString(name)); err == nil {
			return decoded
		}
	}
	return aws.ToString(name)
}

// Stat describes an object. Unlike Get, it also works for an archived object.
func (c *Client) Stat(ctx context.Context, name string) (info engine.Info, err error) {
	head := func() error {
		out, err := c.api.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &c.config.Bucket, Key: &name,
			SSECustomerAlgorithm: c.keyAlgorithm, SSECustomerKey: c.key, SSECustomerKeyMD5: c.keyDigest})
		if err == nil {
			info = engine.Info{Modified: aws.ToTime(out.LastModified), Version: aws.ToString(out.ETag),
				Metadata: out.Metadata}
		}
		return err
	}
	err = c.do(ctx, headObject, func() error {
		err := head()
		if responseOf(err).status == http.StatusBadRequest { // without a body, this is how expired credentials look
			c.credentials.Invalidate()
			return head()
		}
		return err
	})
	return info, err
}

// Get reads length bytes of an object from offset, or up to its end if length is negative. If o has an ETag and the
// object was replaced, the error is [ErrChanged]. The errors of Read are classified like those of requests.
func (c *Client) Get(ctx context.Context, o Object, offset, length int64) (io.ReadCloser, error) {
	in := s3.GetObjectInput{Bucket: &c.config.Bucket, Key: &o.Name, IfMatch: optional(o.ETag),
		SSECustomerAlgorithm: c.keyAlgorithm, SSECustomerKey: c.key, SSECustomerKeyMD5: c.keyDigest}
	switch {
	case length == 0:
		return io.NopCloser(strings.NewReader("")), nil
	case length > 0:
		in.Range = new(fmt.Sprintf("bytes=%d-%d", offset, offset+length-1))
	case offset > 0:
		in.Range = new(fmt.Sprintf("bytes=%d-", offset))
	}
	var out *s3.GetObjectOutput
	err := c.do(ctx, getObject, func() (err error) {
		request := in
		out, err = c.api.GetObject(ctx, &request)
		if responseOf(err).code == "InvalidRange" { // the offset is at the end
			out, err = nil, nil
		}
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case out == nil:
		return io.NopCloser(strings.NewReader("")), nil
	case o.ETag != "" && out.ETag != nil && strings.Trim(*out.ETag, `"`) != strings.Trim(o.ETag, `"`):
		out.Body.Close() // some stores ignore If-Match
		return nil, ErrChanged
	case offset > 0 && out.ContentRange == nil:
		out.Body.Close()
		return nil, connectors.ConfigError("the store of the bucket %s does not support range requests",
			c.config.Bucket)
	}
	return &download{out.Body, ctx, c}, nil
}

type download struct {
	io.ReadCloser
	ctx    context.Context
	client *Client
}

func (d *download) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	switch {
	case err == nil || err == io.EOF:
		return n, err
	case d.ctx.Err() != nil:
		return n, d.ctx.Err()
	}
	return n, d.client.classify(getObject, err)
}
