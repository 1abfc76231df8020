package redact

import (
	"regexp"
	"strings"
	"sync"
)

// This file finds the parts of names, URLs and header lists that can hold a credential under any name.

func lazy(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile("(?is)" + pattern) })
}

const (
	// saltPrefix precedes the salt in Debezium's column.mask.hash.ALGORITHM.with.salt.SALT, also in a misspelt name.
	saltPrefix = `(?:with[._-]?|hash\.[\w./-]*?\.)salt[._-]`
	host       = `(?:[\w.-]+|\[[0-9a-f:.]+\])(?::\d+)?`
)

var (
	saltInName = lazy(saltPrefix)
	saltInText = lazy(`(` + saltPrefix + `)\S*[^\s,.:;"]`)

	urlSetting = lazy(`(url|uri|endpoint)s?$`)
	// bareURLs matches a list of URLs that all end with their hosts.
	bareURLs = lazy(`^(?:\s*\w+://` + host + `/?\s*(?:,|$))+$`)
	// urlParts matches the scheme, the login, the hosts with their separator, and the rest. A login may contain a slash.
	urlParts = lazy(`^(.*?://)(?:([^?;=\s]*|[^/?;\s]*)@)?((?:` + host + `,?)*[/?;#]?)(.*)$`)
	webURL   = lazy(`https?://[^\s"<>]*[^\s"<>.,:;)']`)

	// headerValue matches the settings that hold one header's value: those of HTTP clients, and InsertHeader's.
	headerValue = lazy(`http.*[._]headers?[._]|\.value\.literal$`)
	headerName  = lazy(`^\s*[\w.-]+\s*:`)
)

// cutSalt splits the name of a setting before its salt.
func cutSalt(name string) (prefix, salt string) {
	if at := saltInName().FindStringIndex(name); at != nil {
		return name[:at[1]], name[at[1]:]
	}
	return name, ""
}

// Name returns the name of a setting without the secret that it contains.
func Name(name string) string {
	if prefix, salt := cutSalt(name); salt != "" {
		return prefix + Hidden
	}
	return name
}

// Names applies [Name] to the settings that a text mentions.
func Names(text string) string {
	if !strings.Contains(text, "alt") && !strings.Contains(text, "ALT") {
		return text
	}
	return saltInText().ReplaceAllString(text, "${1}"+Hidden)
}

// cutURL hides the login of a URL in a setting's value, and everything after its host. suspects are the hidden parts
// that a server's error could repeat.
func cutURL(name, value string) (shown string, suspects []string) {
	end := strings.IndexAny(value, "/?;#") + 1
	if end > 0 && end < len(value) && !strings.HasSuffix(value[:end+1], "://") && urlSetting().MatchString(name) {
		return value[:end] + Hidden, nil // a URL without a scheme
	}
	if !strings.Contains(value, "://") || bareURLs().MatchString(value) {
		return value, nil
	}
	parts := urlParts().FindStringSubmatch(value)
	scheme, login, hosts, rest := parts[1], parts[2], parts[3], parts[4]
	suspects = []string{login}
	switch {
	case strings.Contains(strings.ToLower(scheme), "http"):
		suspects = append(append(suspects, rest), words(login+"/"+rest)...)
	case strings.Contains(rest, "="): // a database's name alone stays readable in errors
		suspects = append(suspects, rest)
	}
	if shown = scheme; login != "" {
		shown += Hidden + "@"
	}
	if strings.Contains(login, "/") { // the @ may as well belong to the path
		return scheme + Hidden, suspects
	}
	if shown += hosts; rest != "" {
		shown += Hidden
	}
	return shown, suspects
}

// cutWebURLs applies cutURL to each HTTP URL in a text.
func cutWebURLs(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	return webURL().ReplaceAllStringFunc(text, func(url string) string {
		shown, _ := cutURL("", url)
		return shown
	})
}

// words splits the end of a URL, or a header's value, at its delimiters.
func words(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("/?&;=#,: ", r) })
}

// holdsHeaders reports whether a setting has values of headers, and not only their names.
func holdsHeaders(name, value string) bool {
	return headerValue().MatchString(name) ||
		strings.Contains(strings.ToLower(name), "header") && strings.ContainsAny(value, ":=")
}

// hideHeaders keeps only the names of a list such as "Cookie:a=b,Accept:text/plain".
func hideHeaders(list string) (shown string, suspects []string) {
	var headers []string
	for header := range strings.SplitSeq(list, ",") {
		name := headerName().FindString(header)
		headers = append(headers, name+Hidden)
		// A media type is no credential, and the advice for a refused request names one.
		if value := strings.TrimSpace(header[len(name):]); !strings.HasPrefix(value, "application/") {
			suspects = append(append(suspects, value), words(value)...)
		}
	}
	return strings.Join(headers, ","), suspects
}
