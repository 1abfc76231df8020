// Package format turns records into the rows of files and objects, in two phases.
//
// First an encoder appends the row of one record to a byte slice. It either accepts the record or leaves the slice
// unchanged, so a bad record never damages a file. Later a [Container] streams the stored rows to a writer, with
// their framing and compression. An open object therefore costs only its rows, whereas an open compressor or Parquet
// writer would cost about a megabyte.
//
// Avro and Parquet are in the packages avrofile and parquetfile, which only their users link.
package format

import "io"

// Rows calls each for every chunk of an object's rows, in order, and returns the first error. A chunk holds count
// whole rows without framing, and is valid only during the call.
type Rows func(each func(chunk []byte, count int) error) error

// RowsOf returns the rows of a single chunk.
func RowsOf(chunk []byte, count int) Rows {
	return func(each func([]byte, int) error) error { return each(chunk, count) }
}

// Container is a file format. Implementations are safe for concurrent use, and write the same bytes whenever they are
// given the same chunks.
type Container interface {
	// Write writes a whole file to w. It fails only if w or rows fails.
	Write(w io.Writer, rows Rows) error
}

// Framer is a container that leaves the rows unchanged and only puts frames around their chunks. A caller that stores
// the rows can therefore read the file from them and the frames, without a copy.
type Framer interface {
	Container
	// AppendFrame appends the bytes that precede a chunk of count rows and size bytes. first reports whether the frame
	// begins the file. The frame with the count 0 ends the file.
	AppendFrame(dst []byte, first bool, size, count int) []byte
}

// Plain is the container of text and bytes: the rows between a header and a footer.
type Plain struct {
	Header string
	// Separator is the prefix of every stored row. It is dropped from the first row.
	Separator string
	Footer    string
}

// Write implements [Container].
func (p Plain) Write(w io.Writer, rows Rows) error {
	if err := writeText(w, p.Header); err != nil {
		return err
	}
	skip := len(p.Separator)
	err := rows(func(chunk []byte, _ int) error {
		n := min(skip, len(chunk))
		skip -= n
		_, err := w.Write(chunk[n:])
		return err
	})
	if err != nil {
		return err
	}
	return writeText(w, p.Footer)
}

func writeText(w io.Writer, text string) error {
	if text == "" {
		return nil
	}
	_, err := io.WriteString(w, text)
	return err
}
