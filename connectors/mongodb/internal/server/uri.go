package server

import (
	"net/url"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/internal/confine"
)

// The options of a connection string, in lower case.
var (
	driverOptions = []string{"appname", "authmechanism", "authsource", "compressors", "connecttimeoutms",
		"directconnection", "heartbeatfrequencyms", "journal", "loadbalanced", "localthresholdms", "maxconnecting",
		"maxidletimems", "maxpoolsize", "maxstalenessseconds", "minpoolsize", "readconcernlevel", "readpreference",
		"readpreferencetags", "replicaset", "retryreads", "retrywrites", "servermonitoringmode",
		"serverselectiontimeoutms", "srvmaxhosts", "srvservicename", "ssl", "tls", "tlscertificatekeyfilepassword",
		"tlsdisableocspendpointcheck", "w", "zlibcompressionlevel"}
	fileOptions = []string{"tlscafile", "tlscertificatekeyfile"}
	// In Java, tlsInsecure still verifies the chain of certificates.
	anyHostOptions = []string{"sslinvalidhostnameallowed", "tlsallowinvalidhostnames", "tlsinsecure"}
	jarOptions     = []string{"authmechanismproperties", "gssapiservicename", "proxyhost"}
	jarMechanisms  = []string{"GSSAPI", "MONGODB-AWS", "MONGODB-OIDC"}
)

// URI is a connection string of the Java driver, translated for the Go driver.
type URI struct {
	// Address has the scheme and the sorted hosts, as MongoDB's source writes them in its partition. It is no secret.
	Address string

	setting string
	base    string   // up to the options
	options []string // name=value
	files   map[string]string
	ignored []string // names of options
	anyHost bool
}

// ParseURI parses the value of a setting. It opens no file and resolves no name.
func ParseURI(setting, text string) (*URI, error) {
	base, query, _ := strings.Cut(strings.TrimSpace(text), "?")
	scheme, rest, _ := strings.Cut(base, "://")
	authority, database, _ := strings.Cut(rest, "/")
	hosts := authority[strings.LastIndexByte(authority, '@')+1:]
	_, err := url.PathUnescape(authority) // the driver's error would quote a part of the password
	if scheme != "mongodb" && scheme != "mongodb+srv" || err != nil ||
		!validHosts(hosts) || strings.Contains(database, "@") {
		return nil, invalidURI(setting)
	}
	hosts = strings.Join(slices.Sorted(strings.SplitSeq(hosts, ",")), ",")
	u := &URI{Address: scheme + "://" + hosts, setting: setting, base: scheme + "://" + authority + "/" + database,
		files: map[string]string{}}
	for option := range strings.FieldsFuncSeq(query, func(r rune) bool { return r == '&' || r == ';' }) {
		if err := u.add(option); err != nil {
			return nil, err
		}
	}
	return u, nil
}

// validHosts rejects Unix sockets, and the start of a password that has an unescaped separator.
func validHosts(hosts string) bool {
	return !slices.ContainsFunc(strings.Split(hosts, ","), func(host string) bool {
		u, err := url.Parse("//" + host)
		return err != nil || u.Hostname() == "" || u.Host != host || strings.HasSuffix(strings.ToLower(host), ".sock")
	})
}

func invalidURI(setting string) error {
	return configdef.ErrorOn(setting, "%s must start with mongodb:// or mongodb+srv://, name its hosts, and have "+
		"options in the form name=value. Percent-encode any of : / ? @ %% in the login", setting)
}

func (u *URI) add(option string) error {
	name, escaped, hasValue := strings.Cut(option, "=")
	value, err := url.QueryUnescape(escaped)
	switch lower := strings.ToLower(name); {
	case err != nil || !hasValue || strings.Contains(name, "@"):
		return invalidURI(u.setting)
	case slices.Contains(jarOptions, lower):
		return keydef.Unsupported(u.setting, "the option "+name)
	case lower == "authmechanism" && slices.Contains(jarMechanisms, strings.ToUpper(value)):
		return keydef.Unsupported(u.setting, "the mechanism "+value)
	case slices.Contains(anyHostOptions, lower):
		u.anyHost = u.anyHost || strings.EqualFold(value, "true")
	case slices.Contains(fileOptions, lower):
		u.files[lower] = value
	case slices.Contains(driverOptions, lower):
		if strings.EqualFold(value, "true") || strings.EqualFold(value, "false") {
			option = strings.ToLower(option)
		}
		u.options = append(u.options, option)
	default:
		u.ignored = append(u.ignored, name)
	}
	return nil
}

// forDriver returns the text for the driver, which opens the files that it names.
func (u *URI) forDriver() (string, error) {
	options := slices.Clone(u.options)
	for name, path := range u.files {
		path, err := confine.Resolve(path, confine.Read)
		if err == nil {
			_, err = confine.ReadCredentials(path) // the driver would read a device without a limit
		}
		if err != nil {
			return "", configdef.ErrorOn(u.setting, "%s: %v", u.setting, err)
		}
		options = append(options, name+"="+url.QueryEscape(path))
	}
	return u.base + "?" + strings.Join(options, "&"), nil
}

// Warnings returns a message for each option that has no effect.
func (u *URI) Warnings() (warnings []string) {
	for _, name := range u.ignored {
		warnings = append(warnings, u.setting+" has the option "+name+", which has no effect.")
	}
	return warnings
}

// URIKey returns the setting of a connection string.
func URIKey(name string, def any) configdef.Key {
	return keydef.Key(name, configdef.PasswordType, def, configdef.High,
		configdef.Lambda(func(name string, value any) error {
			text, _ := value.(configdef.Password)
			_, err := ParseURI(name, text.Reveal())
			return err
		}, "a connection string"),
		"Connection string with the hosts, the login and options, such as mongodb://host:27017/?replicaSet=rs0.")
}
