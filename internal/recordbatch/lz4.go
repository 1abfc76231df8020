package recordbatch

import (
	"bytes"
	"encoding/binary"
	"sync"

	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kgo"
)

var lz4Buffers = sync.Pool{New: func() any { return new([1 << 20]byte) }}

func decompress(packed []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if codec == kgo.CodecLz4 {
		if plain := decompressUsualLZ4(packed); plain != nil {
			return plain, nil
		}
	}
	return decompressor().Decompress(packed, codec)
}

// decompressUsualLZ4 decodes one frame of independent blocks and at most 1 MiB, and returns nil for any other. The
// library's frame reader holds two buffers of the declared block size, which is 4 MiB for producers in Go. The batch's
// CRC covers the frame, so its own checksums are skipped.
func decompressUsualLZ4(frame []byte) []byte {
	const magic, header, independent, contentChecksum, stored = "\x04\x22\x4d\x18", 7, 0x60, 0x04, 1 << 31
	if len(frame) < header || string(frame[:4]) != magic || frame[4]&^contentChecksum != independent {
		return nil
	}
	buffer := lz4Buffers.Get().(*[1 << 20]byte)
	defer lz4Buffers.Put(buffer)
	for rest, filled := frame[header:], 0; len(rest) >= 4; {
		size := binary.LittleEndian.Uint32(rest)
		if rest = rest[4:]; size == 0 && len(rest) <= 4 {
			return bytes.Clone(buffer[:filled])
		}
		if size == 0 || size >= stored || int(size) > len(rest) {
			return nil
		}
		n, err := lz4.UncompressBlock(rest[:size], buffer[filled:])
		if err != nil {
			return nil
		}
		rest, filled = rest[size:], filled+n
	}
	return nil
}

// LZ4 is a [kgo.Compressor] with blocks of 256 KiB. franz-go's own makes the producer and every reader hold buffers of
// 4 MiB, and computes a checksum that the batch's CRC makes redundant.
type LZ4 struct{}

var lz4Writers = sync.Pool{New: func() any {
	w := lz4.NewWriter(nil)
	_ = w.Apply(lz4.BlockSizeOption(lz4.Block256Kb), lz4.ChecksumOption(false)) // both are valid
	return w
}}

// Compress implements [kgo.Compressor].
func (LZ4) Compress(dst *bytes.Buffer, src []byte, _ ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	w := lz4Writers.Get().(*lz4.Writer)
	defer lz4Writers.Put(w)
	w.Reset(dst)
	if _, err := w.Write(src); err != nil || w.Close() != nil {
		return nil, kgo.CodecError
	}
	return dst.Bytes(), kgo.CodecLz4
}
