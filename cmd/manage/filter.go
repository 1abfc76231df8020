package manage

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/troupeio/troupe/internal/redact"
)

// filter removes secrets and control characters from the output of a command.
type filter struct {
	secrets []string // values from the configurations that the command has seen, longest first
}

// shortestSecret is the length below which a secret is too likely to appear inside ordinary words and numbers.
const shortestSecret = 6

// learn makes the filter hide the secrets of configs wherever they appear, such as in the error of a plugin. It
// skips a secret that is part of a public name or value: hiding it there would reveal it, and garble the output.
func (f *filter) learn(passwords map[string]bool, configs ...map[string]string) {
	var found []string
	var public strings.Builder
	for _, config := range configs {
		found = append(found, redact.Secrets(config, passwords)...)
		for key, value := range redact.Config(config, passwords) {
			public.WriteString(key + "\n" + value + "\n")
		}
	}
	f.secrets = append(f.secrets, slices.DeleteFunc(found, func(secret string) bool {
		return len(secret) < shortestSecret || strings.Contains(public.String(), secret)
	})...)
	slices.SortStableFunc(f.secrets, func(a, b string) int { return len(b) - len(a) })
}

// learnStoredSecrets passes the stored configurations to the filter. A user who may not read them gets responses
// that the worker has masked.
func learnStoredSecrets(ctx context.Context, c *call) error {
	all, err := c.all(ctx, "info")
	if _, refused := errors.AsType[*responseError](err); refused {
		return nil
	}
	var configs []map[string]string
	for k := range maps.Values(all) {
		configs = append(configs, k.Info.Config)
	}
	c.filter.learn(nil, configs...)
	return err
}

func (f *filter) hideSecrets(text string) string { return redact.Text(redact.Remove(text, f.secrets)) }

// text filters text that may have several lines.
func (f *filter) text(text string) string { return printableLines(f.hideSecrets(text)) }

// line filters text and joins its lines, so that it can't pass for other lines of the output.
func (f *filter) line(text string) string {
	spaces := strings.NewReplacer("\r\n", " ", "\n", " ", "\t", " ")
	return redact.Printable(spaces.Replace(f.hideSecrets(text)))
}

// brief filters text and then shortens it. In the other order, a cut secret would not be recognized.
func (f *filter) brief(text string, most int) string { return short(f.hideSecrets(text), most) }

// printableLines replaces control characters other than line feeds and tabs.
func printableLines(text string) string {
	return strings.Map(func(r rune) rune {
		if r != '\n' && r != '\t' && redact.IsControl(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// json hides the secrets in the strings of an indented JSON text, and keeps the text valid.
func (f *filter) json(text []byte) ([]byte, error) {
	var out bytes.Buffer
	key, done := "", 0
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	for {
		from := int(d.InputOffset())
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return append(out.Bytes(), text[done:]...), nil
		} else if err != nil {
			return nil, err
		}
		value, isString := token.(string)
		end, member := int(d.InputOffset()), key
		if key = ""; !isString {
			continue
		}
		if end < len(text) && text[end] == ':' {
			key = value
			continue
		}
		masked := redact.Value("", redact.Remove(value, f.secrets), isSecretMember(member))
		if masked != value {
			quoted, err := json.Marshal(masked)
			if err != nil {
				return nil, err
			}
			out.Write(text[done : from+bytes.IndexByte(text[from:], '"')])
			out.Write(quoted)
			done = end
		}
	}
}

// isSecretMember reports whether a JSON member holds a secret. A name without a dot is judged as it would be in
// free text, which leaves the resume_token of a source offset readable.
func isSecretMember(name string) bool {
	return redact.SecretKey(name) && (strings.Contains(name, ".") || redact.IsMasked(redact.Text(name+"=x")))
}

// escapeControls escapes the control characters that JSON and YAML encoders leave in strings. The values stay the same.
func escapeControls(text []byte) []byte {
	var out []byte
	for _, r := range string(text) {
		if r > '~' && redact.IsControl(r) {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = append(out, string(r)...)
		}
	}
	return out
}

// filteredWriter filters each write. Callers write whole lines, so no secret spans two writes.
type filteredWriter struct {
	filter *filter
	to     io.Writer
}

// Write implements [io.Writer].
func (w filteredWriter) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.to, w.filter.text(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// error returns err with a filtered text and the same exit code.
func (f *filter) error(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	code := exitError
	if exit, ok := errors.AsType[*Exit](err); ok {
		code = exit.Code
	}
	return &Exit{code, f.text(err.Error())}
}
