package cmd

import (
	"bytes"
	"io"
	"os"
	"runtime"

	"golang.org/x/term"
)

// Escape sequences of terminals.
const (
	yellow = "\x1b[33m"
	red    = "\x1b[31m"
	plain  = "\x1b[0m"
)

// coloured returns a writer for log lines that makes warnings and errors stand out, if w is
// a terminal and NO_COLOR and TERM don't speak against it; else w.
func coloured(w io.Writer, getenv func(string) string) io.Writer {
	if !isTerminal(w) || getenv("NO_COLOR") != "" || getenv("TERM") == "dumb" || runtime.GOOS == "windows" { // whose older terminals show the sequences
		return w
	}
	return painter{w}
}

// isTerminal reports whether something is a terminal.
func isTerminal(x any) bool {
	f, ok := x.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// painter colours lines of slog's text handler, which it gets one at a time.
type painter struct{ io.Writer }

// Write implements [io.Writer].
func (p painter) Write(line []byte) (int, error) {
	colour := ""
	_, level, _ := bytes.Cut(line, []byte(" level="))
	switch {
	case bytes.HasPrefix(level, []byte("WARN ")):
		colour = yellow
	case bytes.HasPrefix(level, []byte("ERROR ")), bytes.HasPrefix(level, []byte("FATAL ")):
		colour = red
	default:
		return p.Writer.Write(line)
	}
	painted := append([]byte(colour), bytes.TrimSuffix(line, []byte("\n"))...)
	if _, err := p.Writer.Write(append(painted, plain+"\n"...)); err != nil {
		return 0, err
	}
	return len(line), nil
}
