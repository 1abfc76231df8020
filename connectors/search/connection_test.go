package search

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/search/internal/settings"
	"github.com/troupeio/troupe/connectors/search/internal/sink"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/testrig/searchtest"
	"github.com/troupeio/troupe/internal/testrig/testpki"
)

var classes = []settings.Class{confluent, aiven3, aiven4}

func TestNodesTakeTurnsAndADeadOneIsSkipped(t *testing.T) {
	a, dead, b := searchtest.NewProxy(t, ""), searchtest.NewProxy(t, ""), searchtest.NewProxy(t, "")
	fault := dead.Inject(searchtest.Fault{Drop: true, Match: func(*searchtest.Request) bool { return true }})
	r := start(t, confluent, a.URL+"/es/,"+dead.URL+","+b.URL, "connection.compression=true topics=a+%b")
	for _, key := range strings.Fields("1 2 3 4") {
		must(t, r.write(key))
	}
	if got := fmt.Sprint(bulks(a), "|", bulks(b), "|", fault.Hits()); got != "2 4|1 3|1" {
		t.Errorf("got %s", got)
	}
	look, bulk := a.Requests()[0], a.Requests()[1]
	if look.Path != "/es/a+%b" || bulk.Path != "/es/_bulk" || bulk.Header.Get("Content-Encoding") != "gzip" {
		t.Errorf("got %s and %s with %v", look.Path, bulk.Path, bulk.Header)
	}
}

func TestCredentials(t *testing.T) {
	const secret = "s3cret-value"
	for _, class := range classes {
		for _, c := range []struct{ header, login, settings string }{
			{searchtest.Basic("app", secret), "", "connection.username=app connection.password=" + secret},
			{searchtest.Basic("app", secret), "app:" + secret + "@", ""},
			{"ApiKey " + secret, "", "troupe.api.key=" + secret},
		} {
			p := searchtest.NewProxy(t, "", searchtest.WithAuthorization(c.header))
			r := start(t, class, strings.Replace(p.URL, "//", "//"+c.login, 1), c.settings)
			must(t, r.write("a"))
			p.Inject(searchtest.Fault{Status: 403, Body: "not allowed: " + secret + " " + c.header})
			if err := r.write("b"); err == nil || strings.Contains(err.Error()+r.LogText(), secret) {
				t.Errorf("%s: got %v and the log %s", c.settings, err, r.LogText())
			}
		}
	}
}

func TestHTTPProxy(t *testing.T) {
	proxy, server := searchtest.NewProxy(t, ""), searchtest.NewProxy(t, "")
	u, err := url.Parse(proxy.URL)
	must(t, err)
	r := start(t, confluent, server.URL,
		"proxy.username=app proxy.password=pw proxy.host=127.0.0.1 proxy.port="+u.Port())
	must(t, r.write("a"))
	if got := proxy.Requests()[1].Header.Get("Proxy-Authorization"); got != searchtest.Basic("app", "pw") ||
		len(server.Requests()) > 0 {
		t.Errorf("the proxy got %q, and the server %d requests", got, len(server.Requests()))
	}
}

func TestTLS(t *testing.T) {
	authority, dir := testpki.NewAuthority(t, "authority"), t.TempDir()
	config := authority.Issue(t, "server").TLS(authority)
	config.ClientAuth = tls.RequireAndVerifyClientCert
	p := searchtest.NewProxy(t, "", searchtest.WithTLS(config))
	trustStore := testpki.Write(t, filepath.Join(dir, "trust.pem"), authority.CertPEM())
	keyStore := testpki.Write(t, filepath.Join(dir, "key.pem"), authority.Issue(t, "client").KeyStore())
	store := func(class settings.Class, kind, path string) string {
		prefix := " " + class.TLSPrefix() + "ssl." + kind
		return prefix + ".type=PEM" + prefix + ".location=" + path
	}
	for _, class := range classes {
		key := store(class, "keystore", keyStore)
		must(t, start(t, class, p.URL, key+store(class, "truststore", trustStore)).write("a"))
		err := start(t, class, p.URL, key).write("a")
		if connectors.ClassOf(err) != connectors.Configuration || advice.Of(err).Cause != advice.TLS {
			t.Errorf("an untrusted certificate gives %v", err)
		}
		if class != confluent {
			must(t, start(t, class, p.URL, key+" connection.trust.all.certificates=true").write("a"))
		}
	}
}

// TestSigV4 computes the signature of each received request by AWS's published algorithm.
func TestSigV4(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	p := searchtest.NewProxy(t, "")
	for _, class := range classes {
		const pairs = "aws.region=eu-west-1 aws.access_key_id=testkey aws.secret_access_key=testsecret"
		must(t, start(t, class, p.URL, pairs).write("a"))
	}
	form := regexp.MustCompile(`^AWS4-HMAC-SHA256 Credential=testkey/(\d+/eu-west-1/es/aws4_request), ` +
		`SignedHeaders=(\S+), Signature=(\w+)$`)
	for _, r := range p.Requests() {
		match := form.FindStringSubmatch(r.Header.Get("Authorization"))
		if match == nil {
			t.Fatalf("%s has the headers %v", r.Path, r.Header)
		}
		r.Header.Set("Host", strings.TrimPrefix(p.URL, "http://"))
		var headers string
		for name := range strings.SplitSeq(match[2], ";") {
			headers += name + ":" + r.Header.Get(name) + "\n"
		}
		request := fmt.Sprintf("%s\n%s\n%s\n%s\n%s\n%x", r.Method, r.Path, r.Query.Encode(), headers, match[2],
			sha256.Sum256(r.Body))
		text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", r.Header.Get("X-Amz-Date"), match[1],
			sha256.Sum256([]byte(request)))
		key := []byte("AWS4testsecret")
		for _, part := range append(strings.Split(match[1], "/"), text) {
			mac := hmac.New(sha256.New, key)
			mac.Write([]byte(part))
			key = mac.Sum(nil)
		}
		if want := fmt.Sprintf("%x", key); match[3] != want {
			t.Errorf("%s %s has the signature %s, want %s", r.Method, r.Path, match[3], want)
		}
	}
}

func TestValidation(t *testing.T) {
	p, dead := searchtest.NewProxy(t, "", searchtest.WithAuthorization("ApiKey right")), searchtest.NewProxy(t, "")
	dead.Down()
	p.Inject(searchtest.Fault{Status: http.StatusForbidden,
		Match: func(r *searchtest.Request) bool { return r.Path == "/" }})
	p.Inject(searchtest.Fault{Status: http.StatusNotFound,
		Match: func(r *searchtest.Request) bool { return r.Path == "/gone" }})
	const mapped, mapping = "topics=t existing.resource.type=index ", "topic.to.existing.resource.mapping"
	for pairs, want := range map[string]string{
		"":                           "",
		"troupe.api.key=wrong":       settings.APIKeyKey,
		"connection.url=" + dead.URL: settings.URLKey,
		"connection.url=" + dead.URL + "," + p.URL:                   "",
		"behavior.on.version.conflict=report":                        settings.ConflictKey,
		"behavior.on.version.conflict=report errors.log.enable=true": "",
		mapped + mapping + "=t:there":                                "",
		mapped + mapping + "=t:gone":                                 mapping,
		mapped + mapping + "=u:there":                                mapping,
		mapped + mapping + "=u:there transforms=r":                   "",
	} {
		got, err := sink.NewConnector(aiven4).Validate(t.Context(),
			configOf(p.URL, "troupe.api.key=right "+pairs))
		if names := strings.Join(slices.Sorted(maps.Keys(got)), " "); err != nil || names != want {
			t.Errorf("%s: got %v, %v; want an error on %q", pairs, got, err, want)
		}
	}
}

func TestRefusedSettings(t *testing.T) {
	for _, c := range []struct {
		class          settings.Class
		settings, want string
	}{
		{confluent, "connection.url=http://app:s3cret@", "Entry 1 of connection.url"},
		{aiven3, "connection.url=a:9200,ftp://b", "Entry 2 of connection.url"},
		{confluent, "kerberos.user.principal=app", "own jar"},
		{confluent, "troupe.api.key=k aws.region=r", "only one of"},
		{aiven4, "aws.sts.role.arn=a", "needs aws.region"},
		{aiven4, "routing.type=value", "needs routing.type.record.value.path"},
		{aiven4, "key.ignore=true index.write.method=UPSERT", "key.ignore=false"},
		{aiven4, "existing.resource.type=index topic.to.existing.resource.mapping=t:a*", "not a valid name"},
		{confluent, "external.resource.usage=index topic.to.external.resource.mapping=t:a,t:b", "mapped twice"},
		{confluent, "data.stream.type=logs data.stream.dataset=d behavior.on.null.values=delete", "cannot be delete"},
	} {
		_, err := c.class.Parse(configOf("http://127.0.0.1:1", c.settings))
		if text := fmt.Sprint(err); !strings.Contains(text, c.want) || strings.Contains(text, "s3cret") {
			t.Errorf("%s: got %v, want %q", c.settings, err, c.want)
		}
	}
}
