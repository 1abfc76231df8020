package store

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/engine"
)

// abortTimeout limits the clean-up after a failed multipart upload, which also delays a task's stop.
const abortTimeout = 2 * time.Second

// errNoETag keeps a web server that accepts any request from passing for a store.
var errNoETag = errors.New("the response has no ETag, so the upload is not confirmed")

// Put stores an object, which becomes visible whole or not at all. It holds no buffer, may read body several times,
// and does not read it after it has returned.
func (c *Client) Put(ctx context.Context, name string, body io.ReaderAt, size int64, upload engine.Upload) error {
	source := &guardedBody{r: body, size: size}
	var err error
	if partSize := max(c.config.PartSize, MinPartSize, (size+maxParts-1)/maxParts); size > partSize {
		err = c.putParts(ctx, name, source, partSize, upload)
	} else {
		err = c.putWhole(ctx, name, source, upload)
	}
	if readErr := source.close(); readErr != nil && err != nil {
		return fmt.Errorf("reading the contents of the object %q: %w", name, readErr)
	}
	if err != nil && connectors.ClassOf(err) == connectors.Configuration { // the text of an outage must not vary
		return fmt.Errorf("uploading %.300q: %w", name, err)
	}
	return err
}

func (c *Client) putWhole(ctx context.Context, name string, body *guardedBody, upload engine.Upload) error {
	return c.upload(ctx, putObject, body, 0, body.size, func(digest *string) error {
		return c.conditionally(putObject, upload.Condition, func(noneMatch, match *string) error {
			out, err := c.api.PutObject(ctx, &s3.PutObjectInput{
				Bucket: &c.config.Bucket, Key: &name, Metadata: upload.Metadata, IfNoneMatch: noneMatch, IfMatch: match,
				Body: body.section(0, body.size), ContentLength: &body.size, ContentMD5: digest,
				ACL:                  types.ObjectCannedACL(c.config.ACL),
				ServerSideEncryption: types.ServerSideEncryption(c.config.Encryption),
				SSEKMSKeyId:          optional(c.config.KMSKey),
				SSECustomerAlgorithm: c.keyAlgorithm, SSECustomerKey: c.key, SSECustomerKeyMD5: c.keyDigest,
			})
			if err == nil && aws.ToString(out.ETag) == "" {
				return errNoETag
			}
			return err
		})
	})
}

func (c *Client) putParts(ctx context.Context, name string, body *guardedBody, partSize int64,
	upload engine.Upload) (err error) {
	var id *string
	err = c.do(ctx, createUpload, func() error {
		out, err := c.api.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{
			Bucket: &c.config.Bucket, Key: &name, Metadata: upload.Metadata, ACL: types.ObjectCannedACL(c.config.ACL),
			ServerSideEncryption: types.ServerSideEncryption(c.config.Encryption),
			SSEKMSKeyId:          optional(c.config.KMSKey),
			SSECustomerAlgorithm: c.keyAlgorithm, SSECustomerKey: c.key, SSECustomerKeyMD5: c.keyDigest,
		})
		if err != nil {
			return err
		}
		if id = out.UploadId; aws.ToString(id) == "" {
			return errors.New("the response has no upload id")
		}
		return nil
	})
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			c.abort(ctx, name, id)
		}
	}()
	var parts []types.CompletedPart
	for offset := int64(0); offset < body.size; offset += partSize {
		part := types.CompletedPart{PartNumber: new(int32(len(parts) + 1))}
		length := min(partSize, body.size-offset)
		err := c.upload(ctx, uploadPart, body, offset, length, func(digest *string) error {
			out, err := c.api.UploadPart(ctx, &s3.UploadPartInput{
				Bucket: &c.config.Bucket, Key: &name, UploadId: id, PartNumber: part.PartNumber,
				Body: body.section(offset, length), ContentLength: &length, ContentMD5: digest,
				SSECustomerAlgorithm: c.keyAlgorithm, SSECustomerKey: c.key, SSECustomerKeyMD5: c.keyDigest,
			})
			if err != nil {
				return err
			}
			if part.ETag = out.ETag; aws.ToString(part.ETag) == "" {
				return errNoETag
			}
			return nil
		})
		if err != nil {
			return err
		}
		parts = append(parts, part)
	}
	return c.do(ctx, completeUpload, func() error {
		return c.conditionally(completeUpload, upload.Condition, func(noneMatch, match *string) error {
			out, err := c.api.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
				Bucket: &c.config.Bucket, Key: &name, UploadId: id, IfNoneMatch: noneMatch, IfMatch: match,
				SSECustomerAlgorithm: c.keyAlgorithm, SSECustomerKey: c.key, SSECustomerKeyMD5: c.keyDigest,
				MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
			})
			if err == nil && aws.ToString(out.ETag) == "" {
				return errNoETag
			}
			return err
		})
	})
}

// abort tries to delete the parts of a failed upload. Parts that remain are invisible; a lifecycle rule removes them.
func (c *Client) abort(ctx context.Context, name string, id *string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	_, _ = c.api.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &c.config.Bucket, Key: &name,
		UploadId: id})
}

// upload sends a range of body with a request that takes the value of Content-MD5, or nil. Once the store has asked
// for that header, as buckets with Object Lock do, every upload has it.
func (c *Client) upload(ctx context.Context, op operation, body *guardedBody, offset, length int64,
	request func(digest *string) error) error {
	return c.do(ctx, op, func() error {
		if !c.config.SendDigest && !c.digestRequired.Load() {
			if err := request(nil); !responseOf(err).wantsDigest() {
				return err
			}
			c.digestRequired.Store(true)
		}
		sum := md5.New()
		if _, err := io.Copy(sum, body.section(offset, length)); err != nil {
			return err
		}
		return request(new(base64.StdEncoding.EncodeToString(sum.Sum(nil))))
	})
}

// Tag replaces the tags of an object.
func (c *Client) Tag(ctx context.Context, name string, tags []engine.Tag) error {
	set := make([]types.Tag, len(tags))
	for i, t := range tags {
		set[i] = types.Tag{Key: &t.Key, Value: &t.Value}
	}
	return c.do(ctx, putTags, func() error {
		_, err := c.api.PutObjectTagging(ctx, &s3.PutObjectTaggingInput{
			Bucket: &c.config.Bucket, Key: &name, Tagging: &types.Tagging{TagSet: set}})
		return err
	})
}

// guardedBody keeps the first read error apart from the store's errors. It also stops the HTTP client, which can
// outlive a request, from reading after close.
type guardedBody struct {
	size int64

	mu  sync.Mutex // guards r and err
	r   io.ReaderAt
	err error
}

func (b *guardedBody) ReadAt(p []byte, offset int64) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.r == nil || b.err != nil {
		return 0, errBody
	}
	n, err := b.r.ReadAt(p, offset)
	if n == len(p) {
		return n, nil
	}
	if b.err = err; errors.Is(err, io.EOF) {
		b.err = io.ErrUnexpectedEOF
	}
	return n, errBody
}

func (b *guardedBody) close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.r = nil
	return b.err
}
