package mongodb_test

import (
	"crypto/x509"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/mongotest"
	"github.com/troupeio/troupe/internal/testrig/testpki"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// validates checks the validation's messages. An empty text expects none.
func validates(t *testing.T, class, uri, text string) {
	t.Helper()
	config := withURI(uri)
	config["capture.scope"], config["capture.target"] = "database", "d"
	messages, err := plugin(class).NewConnector().(connectors.Validator).Validate(t.Context(), config)
	if err != nil || (len(messages) == 0) != (text == "") || !strings.Contains(fmt.Sprint(messages), text) {
		t.Errorf("%s: got %v, %v, want %q", uri, messages, err, text)
	}
}

func TestTLSAndLogins(t *testing.T) {
	authority, dir := testpki.NewAuthority(t, "authority"), t.TempDir()
	file := func(name, text string) string { return testpki.Write(t, filepath.Join(dir, name), text) }
	trusted := file("trusted", authority.CertPEM())
	s, open := ownServer(t, "--keyFile", file("key", "0123456789"), "--tlsMode", "preferTLS", "--tlsCAFile", trusted,
		"--tlsCertificateKeyFile", file("server", authority.Issue(t, "server").KeyStore()),
		"--tlsAllowConnectionsWithoutCertificates")
	open.In("admin").Run(`{"createUser": "root", "pwd": "root", "roles": ["root"]}`)
	db := mongotest.Open(t, "mongodb://root:root@"+s.Addr(), "d")
	db.In("admin").Run(`{"createUser": "reader", "pwd": "p@ss", "roles": [{"role": "read", "db": "d"}]}`)
	db.In("$external").Run(`{"createUser": "CN=writer", "roles": [{"role": "readWrite", "db": "d"}]}`)

	secure := s.Addr() + "/?directConnection=true&serverSelectionTimeoutMS=2000&tls=true&tlsCAFile=" + trusted
	db.URI = "mongodb://" + secure + "&authMechanism=MONGODB-X509&tlsCertificateKeyFile=" +
		file("writer", authority.Issue(t, "writer").KeyStore())
	db.Must(nil, write(t, db).put(`{_id: 1}`))
	client := authority.Issue(t, "writer")
	keys, keysErr := pkcs12.Modern.Encode(client.TLS().Certificates[0].PrivateKey, client.Cert, nil, "secret")
	roots, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{authority.Cert}, "secret")
	db.Must(nil, errors.Join(keysErr, err))
	db.URI = "mongodb://" + s.Addr() + "/?tls=true&authMechanism=MONGODB-X509"
	db.Must(nil, write(t, db, "connection.ssl.keystore", file("keys", string(keys)),
		"connection.ssl.truststore", file("roots", string(roots)),
		"connection.ssl.keystorePassword", "secret", "connection.ssl.truststorePassword", "secret").put(`{_id: 1}`))
	db.URI = "mongodb://" + secure
	read(t, db.Config(debezium, "c", "mongodb.user", "reader", "mongodb.password", "p@ss", "capture.scope", "database",
		"capture.target", "d")).expect("1")
	db.URI = "mongodb://reader:p%40ss@" + secure
	read(t, db.Config(source, "c")).expect("1")
	if err := write(t, db).put(`{_id: 2}`); connectors.ClassOf(err) != connectors.Configuration {
		t.Errorf("a write without the privilege: %v", err)
	}

	otherHost := strings.Replace(db.URI, "127.0.0.1", "localhost", 1)
	validates(t, sink, "mongodb://reader:wrong@"+secure, "Correct the user")
	validates(t, debezium, "mongodb://"+secure, "readAnyDatabase")
	validates(t, source, otherHost, "Trust the server's authority")
	validates(t, source, otherHost+"&sslInvalidHostNameAllowed=true", "")
	file("trusted", testpki.NewAuthority(t, "other").CertPEM())
	validates(t, source, otherHost+"&tlsInsecure=true", "Trust the server's authority")
}

func TestServerWithoutReplication(t *testing.T) {
	tier.Proof(t)
	uri := "mongodb://" + dbtest.StartMongoProcess(t, "mongod").Addr()
	for class, text := range map[string]string{sink: "", source: "--replSet", debezium: "--replSet"} {
		validates(t, class, uri, text)
	}
}
