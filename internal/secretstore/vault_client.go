package secretstore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/tlsconfig"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/certwatch"
	"github.com/troupeio/troupe/internal/httpclient"
	"github.com/troupeio/troupe/internal/jvmenv"
)

const (
	maxVaultResponse = 4 << 20
	maxVaultMessage  = 300
)

// vaultTLSParams are the params that [tlsconfig.NewClient] reads.
var vaultTLSParams = []string{"ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.type",
	"ssl.truststore.certificates", "ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type",
	"ssl.key.password", "ssl.endpoint.identification.algorithm"}

// vaultClient sends requests to Vault's HTTP API.
type vaultClient struct {
	address, namespace string
	http               *http.Client
}

func newVaultClient(p params) (*vaultClient, error) {
	address := strings.TrimRight(cmp.Or(p.String("address"), os.Getenv("VAULT_ADDR")), "/")
	if !isServerURL(address) {
		return nil, p.invalid("address", "or VAULT_ADDR must be a URL such as https://vault.example.com:8200")
	}
	ssl := p.Originals()
	maps.DeleteFunc(ssl, func(name, _ string) bool { return !slices.Contains(vaultTLSParams, name) })
	if ca := os.Getenv("VAULT_CACERT"); ca != "" && ssl["ssl.truststore.location"]+ssl["ssl.truststore.certificates"] == "" {
		ssl["ssl.truststore.location"], ssl["ssl.truststore.type"] = ca, "PEM"
	}
	certificates, err := certwatch.Client("vault", ssl, tlsconfig.JVMTrustStore)
	if err != nil {
		return nil, p.invalid("ssl.*:", err.Error())
	}
	return &vaultClient{address: address, namespace: cmp.Or(p.String("namespace"), os.Getenv("VAULT_NAMESPACE")),
		http: &http.Client{
			Transport: certificates.Transport(httpclient.NewTransport(httpclient.Config{
				Proxy: jvmenv.Read(os.Getenv).Proxy, MaxIdle: 2, MaxConns: 16})),
			// A standby node may redirect once to the active one. The token must not follow it to plain HTTP.
			CheckRedirect: func(next *http.Request, via []*http.Request) error {
				if len(via) > 1 || next.URL.Scheme != via[0].URL.Scheme {
					return http.ErrUseLastResponse
				}
				return nil
			},
		}}, nil
}

// vaultResponse has the members that Troupe reads from any response.
type vaultResponse struct {
	Errors []string `json:"errors"`
	Auth   struct {
		Token     string `json:"client_token"`
		Seconds   int64  `json:"lease_duration"`
		Renewable bool   `json:"renewable"`
	} `json:"auth"`
	Data struct {
		Data json.RawMessage `json:"data"`
	} `json:"data"`
}

// vaultRefusal is a response with a status that does not mean an outage.
type vaultRefusal struct {
	status  int
	message string
}

func (e *vaultRefusal) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("HTTP status %d: %s", e.status, e.message), ": ")
}

// statusOf returns the status of a [vaultRefusal], or 0.
func statusOf(err error) int {
	if e, ok := errors.AsType[*vaultRefusal](err); ok {
		return e.status
	}
	return 0
}

// call sends a GET request, or a POST request if body is not nil. An error is a [*vaultRefusal] or carries advice.
func (c *vaultClient) call(ctx context.Context, path, token string, body map[string]string) (vaultResponse, error) {
	var r vaultResponse
	method, payload := http.MethodGet, []byte(nil)
	if body != nil {
		method = http.MethodPost
		payload, _ = json.Marshal(body) // strings always encode
	}
	req, err := http.NewRequestWithContext(ctx, method, c.address+"/v1/"+path, bytes.NewReader(payload))
	if err != nil {
		return r, notFound(err)
	}
	req.Header.Set("X-Vault-Request", "true") // Vault Agent and Vault Proxy can require it
	for name, value := range map[string]string{"X-Vault-Token": token, "X-Vault-Namespace": c.namespace} {
		if value != "" {
			req.Header.Set(name, value)
		}
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return r, explainTransport(err)
	}
	defer resp.Body.Close()
	invalid := json.NewDecoder(io.LimitReader(resp.Body, maxVaultResponse)).Decode(&r) // its error could quote a secret
	if resp.StatusCode == http.StatusOK {
		if invalid != nil {
			return r, unreachable(errors.New("the response is incomplete, above 4 MiB, or not from Vault"))
		}
		return r, nil
	}
	message := strings.Join(r.Errors, "; ")
	for _, secret := range []string{token, body["secret_id"], body["jwt"]} {
		if secret != "" {
			message = strings.ReplaceAll(message, secret, "[hidden]")
		}
	}
	message = strings.Join(strings.Fields(message), " ")
	refusal := &vaultRefusal{resp.StatusCode, strings.ToValidUTF8(message[:min(len(message), maxVaultMessage)], "")}
	// 412 comes from a node that has not yet replicated the token or the secret.
	if isOverloaded(resp.StatusCode) || resp.StatusCode == http.StatusPreconditionFailed {
		return r, unreachable(errors.New(refusal.Error()))
	}
	return r, refusal
}

func explainTransport(err error) error {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return advice.With(err, advice.TLS, advice.Outside("Set the config provider's ssl.truststore.location to "+
			"the authority of Vault's certificate, and use a host name that the certificate has."))
	}
	return unreachable(err)
}
