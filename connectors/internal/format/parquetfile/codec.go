package parquetfile

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	pq "github.com/parquet-go/parquet-go/format"
	"github.com/pierrec/lz4/v4"
)

// Codec is the compression of pages. Its values are the format's.
type Codec uint8

// The codecs that the package writes and reads.
const (
	None   = Codec(pq.Uncompressed)
	Snappy = Codec(pq.Snappy)
	Gzip   = Codec(pq.Gzip)
	Zstd   = Codec(pq.Zstd)
)

// compressor compresses pages. It creates the state of a codec at its first use.
type compressor struct {
	codec Codec
	out   []byte
	gzip  *gzip.Writer
	zstd  *zstd.Encoder
}

// compress returns a compressed page, which is valid until the next call.
func (c *compressor) compress(page []byte) (_ []byte, err error) {
	switch c.codec {
	case None:
		return page, nil
	case Snappy:
		c.out = slices.Grow(c.out[:0], s2.MaxEncodedLen(len(page)))
		return s2.EncodeSnappy(c.out[:cap(c.out)], page), nil
	case Gzip:
		if c.gzip == nil {
			c.gzip = gzip.NewWriter(nil)
		}
		out := bytes.NewBuffer(c.out[:0])
		c.gzip.Reset(out)
		if _, err = c.gzip.Write(page); err == nil {
			err = c.gzip.Close()
		}
		c.out = out.Bytes()
		return c.out, err
	case Zstd:
		if c.zstd == nil {
			// A window larger than a page would only take memory.
			c.zstd, err = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(2*pageBytes),
				zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(false), zstd.WithZeroFrames(true))
			if err != nil {
				return nil, err
			}
		}
		c.out = c.zstd.EncodeAll(page, c.out[:0])
		return c.out, nil
	}
	return nil, fmt.Errorf("unknown Parquet codec %d", c.codec)
}

// maxSnappyRatio is above the best ratio of the Snappy format, which is 64 bytes for 3.
const maxSnappyRatio = 22

// maxLZ4Ratio is the best ratio of the LZ4 block format.
const maxLZ4Ratio = 255

// decompressor decompresses pages. It allocates by the data, never by a size that a header merely claims.
type decompressor struct {
	gzip gzip.Reader
	zstd *zstd.Decoder // synchronous, so it needs no Close
}

// decompress returns the size bytes of a page. It reuses the capacity of dst.
func (d *decompressor) decompress(codec pq.CompressionCodec, dst, page []byte, size int) (out []byte, err error) {
	var stream io.Reader
	switch codec {
	case pq.Uncompressed:
		out = append(dst[:0], page...)
	case pq.Snappy:
		if n, err := s2.DecodedLen(page); err != nil || n != size || n/maxSnappyRatio > len(page) {
			return nil, invalid("a page's Snappy data is corrupt")
		}
		out, err = s2.Decode(dst[:cap(dst)], page)
	case pq.Lz4Raw:
		if size/maxLZ4Ratio > len(page) {
			return nil, invalid("a page's LZ4 data is corrupt")
		}
		out = slices.Grow(dst[:0], size)[:size]
		var n int
		n, err = lz4.UncompressBlock(page, out)
		out = out[:n]
	case pq.Gzip:
		stream, err = &d.gzip, d.gzip.Reset(bytes.NewReader(page))
	case pq.Zstd:
		if d.zstd == nil {
			d.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
				zstd.WithDecoderMaxWindow(128<<20))
		}
		if err == nil {
			stream, err = d.zstd, d.zstd.Reset(bytes.NewReader(page))
		}
	default:
		return nil, invalid("the codec %s is not supported", codec)
	}
	if stream != nil && err == nil {
		buffer := bytes.NewBuffer(dst[:0])
		_, err = buffer.ReadFrom(io.LimitReader(stream, int64(size)+1))
		out = buffer.Bytes()
	}
	if err != nil {
		return nil, invalid("a page's %s data is corrupt: %v", codec, err)
	}
	if len(out) != size {
		return nil, invalid("a page does not have the %d bytes that its header states", size)
	}
	return out, nil
}
