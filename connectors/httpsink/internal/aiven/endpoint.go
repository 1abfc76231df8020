package aiven

import (
	"crypto/tls"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/tlsconfig"
	"github.com/troupeio/troupe/internal/certwatch"
	"github.com/troupeio/troupe/internal/httpclient"
	"github.com/troupeio/troupe/internal/redact"
)

// sslPrefix turns Kafka's ssl.* settings into the connector's.
const sslPrefix = "http."

// endpoint is the web service, with the client that calls it.
type endpoint struct {
	*httpclient.Client
	url   *url.URL
	oauth *httpclient.OAuth // nil for the other types of authorization
}

func newEndpoint(v *configdef.Values) (*endpoint, error) {
	u, err := httpclient.ParseURL(v.String(urlSetting))
	if err != nil {
		return nil, err
	}
	timeout := time.Duration(v.Int(timeoutSetting)) * time.Second
	c := httpclient.Config{ConnectTimeout: timeout, ReadTimeout: timeout,
		Proxy:    httpclient.Proxy(v.String(proxyHostSetting), v.Int(proxyPortSetting), "", ""),
		Secrets:  secrets(v),
		Settings: httpclient.Settings{TrustStore: trustStoreSetting, SSLPrefix: sslPrefix}}
	switch {
	case v.Bool(trustAllSetting):
		c.FixedTLS = &tls.Config{InsecureSkipVerify: true}
	case usesTLS(v):
		props, fallback := tlsSettings(v)
		if c.TLS, err = certwatch.Client("http-sink", props, fallback); err != nil {
			return nil, errors.New(renameSSL(err.Error()))
		}
	}
	e := &endpoint{url: u}
	c.Settings.Auth = []string{authTypeSetting, authHeaderSetting}
	switch strings.ToLower(v.String(authTypeSetting)) {
	case authStatic:
		c.Auth = httpclient.Static(v.Password(authHeaderSetting).Reveal())
	case authOAuth:
		c.Settings.Auth = []string{clientIDSetting, clientSecretSetting, scopeSetting}
		e.oauth = newOAuth(v, c)
		c.Auth = e.oauth
	}
	c.Settings.URL, c.Header, c.MaxIdle = urlSetting, headers(v), v.Int(inFlightSetting)
	e.Client = httpclient.New(c)
	return e, nil
}

// newOAuth returns the source of tokens. It keeps no connection, so it needs no closing.
func newOAuth(v *configdef.Values, c httpclient.Config) *httpclient.OAuth {
	r := httpclient.TokenRequest{URL: v.String(tokenURLSetting), Members: []string{v.String(tokenMemberSetting)}}
	var form []string // url.Values would sort the fields
	add := func(field, value string) { form = append(form, url.QueryEscape(field)+"="+url.QueryEscape(value)) }
	add(v.String(grantFieldSetting), v.String(grantSetting))
	if scope := v.String(scopeSetting); scope != "" {
		add("scope", scope)
	}
	id, secret := v.String(clientIDSetting), v.Password(clientSecretSetting).Reveal()
	if strings.EqualFold(v.String(clientModeSetting), "URL") {
		add(v.String(idFieldSetting), id)
		add(v.String(secretFieldSetting), secret)
	} else {
		r.User, r.Password = id, secret
	}
	r.Form = strings.Join(form, "&")
	var renewOn []int
	for _, text := range v.List(renewOnSetting) {
		status, _ := strconv.Atoi(text) // validated
		renewOn = append(renewOn, status)
	}
	c.Settings.URL, c.MaxResponse = tokenURLSetting, httpclient.MaxTokenResponse
	return httpclient.NewOAuth(httpclient.New(c), r, renewOn)
}

func headers(v *configdef.Values) http.Header {
	h := http.Header{}
	for _, entry := range v.List(headersSetting) {
		name, value, _ := strings.Cut(entry, ":")
		h.Add(strings.TrimSpace(name), strings.TrimSpace(value))
	}
	if contentType := v.String(contentTypeSetting); contentType != "" {
		h.Set("Content-Type", contentType)
	}
	return h
}

// secrets returns the texts that no error may quote. Any further header may be a credential, whatever its name.
func secrets(v *configdef.Values) []string {
	const shortestCredential = 8
	config := map[string]string{urlSetting: v.String(urlSetting), tokenURLSetting: v.String(tokenURLSetting)}
	classes := map[string]redact.Class{urlSetting: redact.Plain, tokenURLSetting: redact.Plain}
	add := func(name, secret string) { config[name], classes[name] = secret, redact.Password }
	add(authHeaderSetting, v.Password(authHeaderSetting).Reveal())
	add(clientSecretSetting, v.Password(clientSecretSetting).Reveal())
	for name, values := range headers(v) {
		for i, value := range values {
			public := name == "Content-Type" || name == "Accept" || len(value) < shortestCredential
			if !public || redact.SecretKey(name) {
				add(name+strconv.Itoa(i), value)
			}
		}
	}
	mask := redact.Mask{Settings: config, Classify: func(name string) redact.Class { return classes[name] }}
	return mask.Secrets()
}

// usesTLS reports whether the stores are needed. Otherwise a broken default store must not matter.
func usesTLS(v *configdef.Values) bool {
	secure := func(name string) bool { return strings.HasPrefix(strings.ToLower(v.String(name)), "https:") }
	return secure(urlSetting) || secure(tokenURLSetting)
}

// tlsSettings returns Kafka's ssl.* settings. Without a trust store Java's default SSL context applies, which has the
// JVM's key store too.
func tlsSettings(v *configdef.Values) (map[string]string, tlsconfig.JVMStores) {
	if v.String(trustStoreSetting) == "" {
		return nil, tlsconfig.JVMTrustStore | tlsconfig.JVMKeyStore
	}
	return map[string]string{"ssl.truststore.location": v.String(trustStoreSetting),
		"ssl.truststore.password": v.Password(trustPasswordSetting).Reveal()}, 0
}

func renameSSL(message string) string {
	return strings.ReplaceAll(message, "ssl.truststore.", sslPrefix+"ssl.truststore.")
}

// trustStoreErrors returns the errors of loading the configured trust store, by setting.
func trustStoreErrors(v *configdef.Values) map[string][]string {
	props, _ := tlsSettings(v)
	if props == nil || v.Bool(trustAllSetting) || !usesTLS(v) {
		return nil
	}
	messages := map[string][]string{}
	_, err := tlsconfig.Trusted(props)
	for _, e := range configdef.Errors(err) {
		name := trustStoreSetting
		if sslPrefix+e.Name == trustPasswordSetting {
			name = trustPasswordSetting
		}
		messages[name] = append(messages[name], renameSSL(e.Message))
	}
	return messages
}
