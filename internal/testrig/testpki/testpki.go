// Package testpki issues certificates for tests.
package testpki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"testing"
	"time"
)

// Identity is a certificate with its key. It is valid for 127.0.0.1, as a server, a client and an authority.
type Identity struct {
	Cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewAuthority returns a self-signed identity.
func NewAuthority(t testing.TB, name string) *Identity { return issue(t, name, nil) }

// Issue returns an identity that i has signed.
func (i *Identity) Issue(t testing.TB, name string) *Identity { return issue(t, name, i) }

func issue(t testing.TB, name string, parent *Identity) *Identity {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	id := &Identity{key: key, Cert: &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}}
	if parent == nil {
		parent = id
	}
	der, err := x509.CreateCertificate(rand.Reader, id.Cert, parent.Cert, key.Public(), parent.key)
	if err == nil {
		id.Cert, err = x509.ParseCertificate(der)
	}
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// CertPEM returns the certificate.
func (i *Identity) CertPEM() string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: i.Cert.Raw}))
}

// KeyPEM returns the private key.
func (i *Identity) KeyPEM() string {
	der, _ := x509.MarshalPKCS8PrivateKey(i.key) // cannot fail for P-256
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

// KeyStore returns the private key and the certificate as PEM.
func (i *Identity) KeyStore() string { return i.KeyPEM() + i.CertPEM() }

// TLS returns the configuration of a server or client that presents i and trusts the given authorities.
func (i *Identity) TLS(trusted ...*Identity) *tls.Config {
	pool := x509.NewCertPool()
	for _, authority := range trusted {
		pool.AddCert(authority.Cert)
	}
	return &tls.Config{RootCAs: pool, ClientCAs: pool,
		Certificates: []tls.Certificate{{Certificate: [][]byte{i.Cert.Raw}, PrivateKey: i.key}}}
}

// Write writes a file and returns its path.
func Write(t testing.TB, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
