// Package redact hides secrets and control characters in text that people read. A [Mask] decides how a configuration
// is displayed. The web UI has a copy of [ForEditor] for unsaved forms, which its tests check against
// testdata/values.json. [Value] and [Text] hide only recognizable secrets, in output that must stay usable, such as a
// suggested command.
package redact

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Hidden replaces a secret.
const Hidden = "[hidden]"

// Withheld replaces a text that may quote a record.
const Withheld = "[hidden: needs the operator role]"

// The patterns ignore case, and are valid in JavaScript too.
const (
	// secretKey matches the name of a setting that holds a secret.
	secretKey = `pass(word|wd|phrase)|secret|(^|[._-])(pwd|pass)$|(token|credentials?|masked|authorization)$|` +
		`jaas|user\.info|(private|api|account|access|keystore|shared|signing|encryption).?key$`
	// reference matches a value that is one reference to a config provider.
	reference = `^\$\{[^{}]*\}$`
	// secretWord matches the end of a parameter's name that holds a secret.
	secretWord = `(?:pass(?:word|wd|phrase)|\bpwd|secret|signature|\bsig|` +
		`(?:\b|access|auth|api|bearer|refresh|session|security|\bid)[_-]?token|` +
		`(?:private|api|account|access|secret)[._-]?key)`
)

// embedded lists the patterns of secrets inside a longer text. Group 1 precedes the secret, and group 2 is the secret.
var embedded = []string{
	`(-----BEGIN [A-Z ]*PRIVATE KEY-----\s*)([^-]*[^-\s])`,
	// The login of a URL. A password may contain @ and /, but host:port/path is not a login.
	`(://[^\s/:@?;]*:)((?:[^\s/?;@]*@)*[^\s/?;@]+|[0-9]*[^\s0-9/?;,][^\s@=]*)@`,
	`(jdbc:oracle:\w+:[\w$#]+/)("[^"]*"|[^\s@]+)@`,
	// JAAS options and JSON members. The quotes are escaped if the text is itself quoted.
	`(` + secretWord + `\\"?\s*[=:]\s*\\"|` + secretWord + `=\\")((?:[^\\]|\\[^"])+)`,
	`(` + secretWord + `(?:\s*=|"\s*:)\s*")((?:[^"\\]|\\.)+)`,
	`(` + secretWord + `\s*=\s*')((?:[^'\\]|\\.)+)`,
	`(` + secretWord + `=)(\{(?:[^}]|\}\})*\}|[^\s&;"'\\][^\s&;]*)`,
	`(authorization"?\s*[=:]\s*"?(?:bearer|basic|token|splunk|api-?key) +)([\w.~+/=-]+)`,
	`(\b(?:x-[\w-]*(?:token|secret|key)|api-?key|private-token): *)([\w.~+/=-]+)`, // HTTP headers
}

// rule holds the compiled patterns.
type rule struct {
	key, reference *regexp.Regexp
	embedded       []*regexp.Regexp
}

var compiled = sync.OnceValue(func() *rule {
	r := &rule{key: regexp.MustCompile("(?i)" + secretKey), reference: regexp.MustCompile(reference)}
	for _, pattern := range embedded {
		r.embedded = append(r.embedded, regexp.MustCompile("(?i)"+pattern))
	}
	return r
})

// SecretKey reports whether the name of a setting suggests that its value is a secret.
func SecretKey(key string) bool { return compiled().key.MatchString(key) }

// isPublic reports whether a value reveals nothing: it is empty, already hidden, or a reference to a config provider.
func isPublic(value string) bool {
	return value == "" || value == Hidden || compiled().reference.MatchString(value)
}

// Value returns the value of a setting without its secrets. Set password if the setting has the type PASSWORD.
func Value(key, value string, password bool) string {
	switch {
	case isPublic(value):
		return value
	case password || SecretKey(key):
		return Hidden
	}
	return Text(value)
}

// Config returns a copy of config without secrets. passwords holds the settings of type PASSWORD, and may be nil.
func Config(config map[string]string, passwords map[string]bool) map[string]string {
	if config == nil {
		return nil
	}
	out := make(map[string]string, len(config))
	for key, value := range config {
		out[key] = Value(key, value, passwords[key])
	}
	return out
}

// Text hides the secrets that their context reveals: logins in URLs, password parameters, tokens and private keys.
func Text(text string) string { return replaceEmbedded(text, func(string) {}) }

// replaceEmbedded hides each embedded secret, and passes it to found.
func replaceEmbedded(text string, found func(secret string)) string {
	if !strings.ContainsAny(text, "=:-") {
		return text
	}
	for _, pattern := range compiled().embedded {
		var out strings.Builder
		done := 0
		for _, match := range pattern.FindAllStringSubmatchIndex(text, -1) {
			start, end := match[4], match[5]
			if secret := text[start:end]; !isPublic(secret) {
				found(secret)
				out.WriteString(text[done:start] + Hidden)
				done = end
			}
		}
		if done > 0 {
			text = out.String() + text[done:]
		}
	}
	return text
}

// shortestSecret is the length below which a secret can't be told from an ordinary word or number.
const shortestSecret = 4

// Secrets returns the secrets in config, longest first, for [Remove].
func Secrets(config map[string]string, passwords map[string]bool) []string {
	var out []string
	add := func(secret string) {
		if len(secret) >= shortestSecret && secret != "true" && secret != "false" {
			out = append(out, secret)
		}
	}
	for key, value := range config {
		if isPublic(value) {
			continue
		}
		if passwords[key] || SecretKey(key) {
			add(value)
		}
		replaceEmbedded(value, add)
	}
	return longestFirst(out)
}

func longestFirst(secrets []string) []string {
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) })
	return slices.Compact(secrets)
}

// Remove hides every occurrence of the secrets in text.
func Remove(text string, secrets []string) string {
	var pairs []string
	for _, secret := range secrets {
		if strings.Contains(text, secret) {
			pairs = append(pairs, secret, Hidden)
		}
	}
	if pairs == nil {
		return text
	}
	pairs = append(pairs, Hidden, Hidden) // a secret such as "hidden" must not garble the mask
	return strings.NewReplacer(pairs...).Replace(text)
}

// IsMasked reports whether a secret in value has been hidden. Such a value must not be stored.
func IsMasked(value string) bool { return strings.Contains(value, Hidden) }
