package dbcopy

import (
	"cmp"
	"errors"
	"maps"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/troupeio/troupe/connectors/configprovider"
)

// The kinds of servers, as JDBC URLs name them.
const (
	postgres = "postgresql"
	mysql    = "mysql"
	mariadb  = "mariadb"
	sqlite   = "sqlite"
)

// libpqNames maps the parameters of PostgreSQL's own URLs to those of its JDBC driver.
var libpqNames = map[string]string{"connect_timeout": "connectTimeout", "application_name": "ApplicationName",
	"channel_binding": "channelBinding"}

// These errors quote nothing, because any part of a malformed URL can be a part of its password.
var (
	errScheme = errors.New("must start with postgres://, mysql://, mariadb://, sqlite:, their jdbc: forms, " +
		"or iceberg+https://")
	errForm = errors.New("must have the form KIND://USER:PASSWORD@HOST:PORT/DATABASE?NAME=VALUE; " +
		"in a password, write / as %2F, ? as %3F and % as %25")
)

// address is the parsed URL of a database.
type address struct {
	kind           string
	hosts          []string // each with its port
	database       string   // for SQLite, the file with its parameters; for Iceberg, the path of the catalog's URL
	catalog        string   // the URL of an Iceberg catalog
	user, password string
	parameters     map[string]string
}

// parseAddress reads a server's own URL or a JDBC URL. net/url accepts neither host lists nor references.
func parseAddress(text string) (address, error) {
	text, jdbc := strings.CutPrefix(strings.TrimSpace(text), "jdbc:")
	kind, rest, _ := strings.Cut(text, ":")
	a, port := address{kind: strings.ToLower(kind), parameters: map[string]string{}}, "3306"
	rest = strings.TrimPrefix(rest, "//")
	switch a.kind {
	case "postgres", postgres:
		a.kind, port = postgres, "5432"
	case mysql, mariadb:
	case iceberg + "+http", iceberg + "+https":
		a.kind, a.catalog = iceberg, strings.TrimPrefix(a.kind, iceberg+"+")+"://"
	case sqlite:
		if a.database = rest; rest == "" || strings.Contains(rest, ":memory:") {
			return a, errors.New("must name a file, as in sqlite:/var/lib/troupe/shop.db")
		}
		return a, nil
	default:
		return a, errScheme
	}
	for _, ref := range configprovider.References(rest) {
		rest = strings.ReplaceAll(rest, "${"+ref+"}", escape("${"+ref+"}"))
	}
	rest, query, _ := strings.Cut(rest, "?")
	hosts, database, _ := strings.Cut(rest, "/")
	valid := database != "" && !strings.ContainsAny(database, "@/;&=")
	if a.kind == iceberg {
		a.catalog += strings.TrimRight(rest[strings.LastIndexByte(hosts, '@')+1:], "/")
		valid = !strings.Contains(database, "@")
	}
	unescape := func(s string) string {
		plain, err := url.PathUnescape(s)
		valid = valid && err == nil
		return plain
	}
	if i := strings.LastIndexByte(hosts, '@'); i >= 0 {
		user, password, _ := strings.Cut(hosts[:i], ":")
		a.user, a.password, hosts = unescape(user), unescape(password), hosts[i+1:]
	}
	a.database = unescape(database)
	hostForm := regexp.MustCompile(`^(?:\[([0-9a-f:.]+)]|([\w.-]+))(?::(\d{1,5}))?$`)
	for host := range strings.SplitSeq(strings.ToLower(hosts), ",") {
		m := hostForm.FindStringSubmatch(host)
		if m == nil {
			return a, errForm
		}
		a.hosts = append(a.hosts, net.JoinHostPort(m[1]+m[2], cmp.Or(m[3], port)))
	}
	if jdbc && a.kind != mariadb {
		query = strings.ReplaceAll(query, "+", "%20")
	}
	for pair := range strings.FieldsFuncSeq(query, func(r rune) bool { return r == '&' }) {
		name, value, hasValue := strings.Cut(pair, "=")
		valid = valid && hasValue && !strings.ContainsAny(name, "@/")
		switch strings.ToLower(name) {
		case "user":
			a.user = unescape(value)
		case "password":
			a.password = unescape(value)
		default:
			a.parameters[cmp.Or(libpqNames[name], name)] = unescape(value)
		}
	}
	if !valid {
		return a, errForm
	}
	return a, nil
}

func escape(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

// jdbcURL returns the address without its login.
func (a address) jdbcURL() string {
	if a.kind == sqlite {
		return "jdbc:sqlite:" + a.database
	}
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(a.parameters)) {
		value := a.parameters[name]
		if len(configprovider.References(value)) == 0 {
			value = strings.ReplaceAll(escape(value), "%2F", "/")
		}
		pairs = append(pairs, name+"="+value)
	}
	return strings.TrimSuffix("jdbc:"+a.kind+"://"+strings.Join(a.hosts, ",")+"/"+escape(a.database)+"?"+
		strings.Join(pairs, "&"), "?")
}

// place identifies the database, whatever the login and the parameters are.
func (a address) place() string {
	return strings.ReplaceAll(strings.Join(a.hosts, ","), "localhost:", "127.0.0.1:") + "/" + a.database
}
