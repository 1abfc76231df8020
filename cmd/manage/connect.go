package manage

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"
)

// connection holds the flags that select a cluster and log in to it.
type connection struct {
	to, context, token, flow string
	tls                      tlsFiles
}

func (t *connection) addFlags(fs *pflag.FlagSet) {
	fs.StringVar(&t.to, "to", "", "`URL` of a node, or several separated by commas")
	fs.StringVar(&t.context, "context", "", "`NAME` of a cluster that troupe context has saved")
	fs.StringVar(&t.flow, "flow", "", "`FLOW` of troupe mirror run, such as 'a->b'")
	fs.StringVar(&t.token, "token", "", "log in with the bearer `TOKEN` (or set TROUPE_TOKEN)")
	fs.StringVar(&t.tls.CACert, "cacert", "", "trust the certificate authorities in the PEM `FILE`")
	fs.StringVar(&t.tls.Cert, "cert", "", "present the client certificate in the PEM `FILE`")
	fs.StringVar(&t.tls.Key, "key", "", "PEM `FILE` with the key of --cert, if that has none")
}

// login is a bearer token, or a user and a password.
type login struct {
	User     string `json:"user,omitempty"`
	Password string `json:"password,omitempty"`
	Token    string `json:"token,omitempty"`
}

func (l login) addTo(req *http.Request) {
	switch {
	case l.Token != "":
		req.Header.Set("Authorization", "Bearer "+l.Token)
	case l.User != "":
		req.SetBasicAuth(l.User, l.Password)
	}
}

// refusal explains a response of 401.
func (l login) refusal() string {
	switch {
	case l.Token != "":
		return "the node refused the token: it is wrong, expired or revoked. Check --token, TROUPE_TOKEN or the context"
	case l.User != "" && l.Password == "":
		return "the node refused user " + l.User + ", who has no password: set TROUPE_PASSWORD"
	case l.User != "":
		return "the node refused the login of user " + l.User + ": the user name or the password is wrong"
	}
	return "the node requires a login: set TROUPE_USER and TROUPE_PASSWORD, or TROUPE_TOKEN, " +
		"or save one with troupe context add"
}

// tlsFiles names the PEM files of HTTPS connections.
type tlsFiles struct {
	CACert string `json:"cacert,omitempty"`
	Cert   string `json:"cert,omitempty"`
	Key    string `json:"key,omitempty"`
}

// or fills in the files that f does not name. A certificate is never paired with the key of another certificate.
func (f tlsFiles) or(other tlsFiles) tlsFiles {
	f.CACert = cmp.Or(f.CACert, other.CACert)
	if f.Cert == "" || other.Cert == "" {
		f.Cert, f.Key = cmp.Or(f.Cert, other.Cert), cmp.Or(f.Key, other.Key)
	}
	return f
}

func (f tlsFiles) config() (*tls.Config, error) {
	config := &tls.Config{}
	if f.CACert != "" {
		pem, err := os.ReadFile(f.CACert)
		if err != nil {
			return nil, wrong("--cacert: %v", err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, wrong("--cacert: %s has no certificate in PEM format", f.CACert)
		}
	}
	if f.Cert == "" && f.Key != "" {
		return nil, wrong("--key needs --cert")
	}
	if f.Cert != "" {
		pair, err := tls.LoadX509KeyPair(f.Cert, cmp.Or(f.Key, f.Cert))
		if err != nil {
			return nil, wrong("--cert and --key must name a certificate and its unencrypted key in PEM format: %v", err)
		}
		// Send it even if the node does not list its issuer, so that the node's error names the real cause.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return config, nil
}

const defaultURL = "http://127.0.0.1:8083"

// given returns the login and the TLS files of the flags, or else of the environment.
func (t *connection) given(getenv func(string) string) (login, tlsFiles) {
	files := t.tls.or(tlsFiles{getenv("TROUPE_CACERT"), getenv("TROUPE_CERT"), getenv("TROUPE_KEY")})
	if token := strings.TrimSpace(cmp.Or(t.token, getenv("TROUPE_TOKEN"))); token != "" {
		return login{Token: token}, files
	}
	if user := getenv("TROUPE_USER"); user != "" {
		return login{User: user, Password: getenv("TROUPE_PASSWORD")}, files
	}
	return login{}, files
}

// connect returns a client for the nodes of --to, TROUPE_URL, the chosen context, or this machine. The login of a
// context is sent only to the nodes of that context.
func (io *IO) connect(t *connection) (*client, error) {
	var x knownCluster
	x.login, x.tlsFiles = t.given(io.Getenv)
	to := t.to
	if to == "" && t.context == "" {
		to = io.Getenv("TROUPE_URL")
	}
	if to == "" {
		k, err := io.known()
		if err != nil {
			return nil, err
		}
		if chosen := cmp.Or(t.context, k.Current); chosen != "" {
			saved, ok := k.Contexts[chosen]
			if !ok {
				return nil, wrong("there is no context %q; troupe context lists them", chosen)
			}
			return newClient(knownCluster{saved.URLs, cmp.Or(x.login, saved.login), x.or(saved.tlsFiles)})
		}
		to = defaultURL
	}
	var err error
	if x.URLs, err = cleanURLs(strings.Split(to, ","), x.tlsFiles); err != nil {
		return nil, err
	}
	return newClient(x)
}

func newClient(x knownCluster) (*client, error) {
	config, err := x.config()
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config,
		TLSHandshakeTimeout: 10 * time.Second, DialContext: (&net.Dialer{Timeout: 30 * time.Second}).DialContext}
	return &client{bases: x.URLs, login: x.login, http: &http.Client{Timeout: 95 * time.Second, Transport: transport}}, nil
}

// cleanURLs accepts addresses without a scheme. They use HTTPS if a TLS file is set.
func cleanURLs(addresses []string, files tlsFiles) (urls []string, err error) {
	scheme := "https://"
	if files == (tlsFiles{}) {
		scheme = "http://"
	}
	for _, s := range addresses {
		s = strings.TrimRight(strings.TrimSpace(s), "/")
		if !strings.Contains(s, "://") {
			s = scheme + s
		}
		u, err := url.Parse(s)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return nil, wrong("%q is not the address of a node, such as http://host:8083", s)
		}
		urls = append(urls, s)
	}
	return urls, nil
}

// connectionAdvice returns the likely fix for the errors of failed connections.
func connectionAdvice(errors string) string {
	has := func(text string) bool { return strings.Contains(errors, text) }
	switch {
	case has("certificate required"):
		return "The node requires a client certificate: pass --cert and --key, or set TROUPE_CERT and TROUPE_KEY"
	case has("remote error: tls:"):
		return "The node refused the client certificate, or the lack of one: check --cert and --key"
	case has("certificate signed by unknown authority"), has("certificate is not trusted"):
		return "Pass the certificate of the node's authority with --cacert, or set TROUPE_CACERT"
	case has("x509:"):
		return "The node's certificate must be valid now, and for the host in the address"
	case has("HTTP response to HTTPS client"):
		return "The node does not use TLS: write http:// in its address"
	case has("malformed HTTP response"):
		return "If the node uses TLS, write https:// in its address"
	case has("https://") && (has("connection reset") || has("broken pipe")):
		return "If the node requires a client certificate, check --cert and --key"
	}
	return "Name a node with --to or TROUPE_URL"
}
