package aiven

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/internal/httpclient"
)

const (
	urlSetting           = "http.url"
	proxyHostSetting     = "http.proxy.host"
	proxyPortSetting     = "http.proxy.port"
	trustAllSetting      = "http.ssl.trust.all.certs"
	trustStoreSetting    = "http.ssl.truststore.location"
	trustPasswordSetting = "http.ssl.truststore.password"
	authTypeSetting      = "http.authorization.type"
	authHeaderSetting    = "http.headers.authorization"
	contentTypeSetting   = "http.headers.content.type"
	headersSetting       = "http.headers.additional"

	tokenURLSetting     = "oauth2.access.token.url"
	grantFieldSetting   = "oauth2.request.grant.type.property"
	grantSetting        = "oauth2.grant.type"
	idFieldSetting      = "oauth2.request.client.id.property"
	clientIDSetting     = "oauth2.client.id"
	secretFieldSetting  = "oauth2.request.client.secret.property"
	clientSecretSetting = "oauth2.client.secret"
	clientModeSetting   = "oauth2.client.authorization.mode"
	scopeSetting        = "oauth2.client.scope"
	tokenMemberSetting  = "oauth2.response.token.property"
	renewOnSetting      = "oauth2.token.renew.on.status.codes"

	batchingSetting  = "batching.enabled"
	batchSizeSetting = "batch.max.size"
	prefixSetting    = "batch.prefix"
	suffixSetting    = "batch.suffix"
	separatorSetting = "batch.separator"

	retriesSetting = "max.retries"
	backoffSetting = "retry.backoff.ms"
	timeoutSetting = "http.timeout"
	decimalSetting = "decimal.format"

	outageSetting      = "troupe.outage"
	inFlightSetting    = "troupe.requests.in.flight"
	idempotencySetting = "troupe.idempotency.header"
)

// The values of http.authorization.type.
const (
	authNone   = "none"
	authOAuth  = "oauth2"
	authStatic = "static"
)

func define() *configdef.Def {
	const (
		text, secret, list = configdef.String, configdef.PasswordType, configdef.List
		high, medium, low  = configdef.High, configdef.Medium, configdef.Low
	)
	notBlank := textValidator("non-blank string", func(string) error { return nil })
	endpoint := textValidator("HTTP(S) URL", checkURL)

	return configdef.New(slices.Concat(
		keydef.GroupFrom(0, "Connection",
			keydef.Key(urlSetting, text, configdef.Required, high, configdef.Composite(configdef.NonNull(), endpoint),
				"The URL to which records are posted. It has no variables."),
			keydef.Key(proxyHostSetting, text, nil, low, textValidator("host name or address", checkHost),
				"The host of an HTTP proxy. Without it, the worker's proxy settings apply."),
			keydef.Key(proxyPortSetting, configdef.Int, -1, low, configdef.Between(-1, 65535),
				"The port of the proxy."),
			keydef.Key(trustAllSetting, configdef.Boolean, false, low, nil,
				"Whether to accept any server certificate. Anyone on the network path can then read the requests."),
			keydef.Key(trustStoreSetting, text, nil, low, nil,
				"A JKS or PKCS12 file with the trusted certificates. Without it, the worker's default certificates "+
					"apply."),
			keydef.Key(trustPasswordSetting, secret, nil, low, nil, "The password of the trust store."),
			keydef.Key(authTypeSetting, text, configdef.Required, high,
				configdef.Composite(configdef.NonNull(), configdef.OneOfAnyCase(authNone, authOAuth, authStatic)),
				"Where the Authorization header comes from: nowhere, a token endpoint, or "+authHeaderSetting+"."),
			keydef.Key(authHeaderSetting, secret, nil, medium, nil,
				"The whole Authorization header, with its scheme, for the type static."),
			keydef.Key(contentTypeSetting, text, nil, low, textValidator("non-blank string", checkHeaderValue),
				"The Content-Type header. By default none is sent."),
			keydef.Key(headersSetting, list, "", low, listValidator("list of name:value", checkHeader),
				"Further headers. A value may contain colons, but no commas."),
			keydef.Key(tokenURLSetting, text, nil, high, endpoint, "The URL of the OAuth token endpoint."),
			keydef.Key(grantFieldSetting, text, "grant_type", high, notBlank,
				"The form field that carries the grant type."),
			keydef.Key(grantSetting, text, "client_credentials", high, notBlank, "The grant type of token requests."),
			keydef.Key(idFieldSetting, text, "client_id", high, notBlank,
				"The form field that carries the client id in mode URL."),
			keydef.Key(clientIDSetting, text, nil, high, notBlank, "The OAuth client id."),
			keydef.Key(secretFieldSetting, text, "client_secret", high, nil,
				"The form field that carries the client secret in mode URL."),
			keydef.Key(clientSecretSetting, secret, nil, high, nil, "The OAuth client secret."),
			keydef.Key(clientModeSetting, text, "HEADER", medium, configdef.OneOfAnyCase("HEADER", "URL"),
				"How the client id and secret are sent: as basic authentication (HEADER), or in the form (URL)."),
			keydef.Key(scopeSetting, text, nil, low, notBlank, "The scope of token requests."),
			keydef.Key(tokenMemberSetting, text, "access_token", low, notBlank,
				"The member of the token endpoint's response that holds the token."),
			keydef.Key(renewOnSetting, list, "401", low, listValidator("list of statuses", checkStatus),
				"The statuses after which a request is repeated with a new token."),
		),
		keydef.GroupFrom(0, "Batching",
			keydef.Key(batchingSetting, configdef.Boolean, false, high, nil,
				"Whether a request carries several records."),
			keydef.Key(batchSizeSetting, configdef.Int, 500, medium, configdef.Between(1, 1_000_000),
				"The most records in a batch. A batch also ends at 5 MiB."),
			keydef.Key(prefixSetting, text, "", high, nil, "The text before a batch's first record."),
			keydef.Key(suffixSetting, text, nil, high, nil,
				"The text after a batch's last record. By default a line feed."),
			keydef.Key(separatorSetting, text, nil, high, nil,
				"The text between the records of a batch. By default a line feed."),
		),
		keydef.GroupFrom(0, "Delivery",
			keydef.Key("kafka.retry.backoff.ms", configdef.Long, nil, medium,
				configdef.NullOr(configdef.Between(0, 86_400_000)), "Accepted without effect."),
			keydef.Key(retriesSetting, configdef.Int, 1, medium, configdef.AtLeast(0),
				"How often a refused request is repeated. An outage does not count."),
			keydef.Key(backoffSetting, configdef.Int, 3000, medium, configdef.AtLeast(0),
				"The pause before a refused request is repeated, and the first pause of an outage, in milliseconds."),
		),
		keydef.GroupFrom(0, "Timeout",
			keydef.Key(timeoutSetting, configdef.Int, 30, low, configdef.AtLeast(1),
				"The time limit for connecting, and for a request with its response, in seconds."),
		),
		keydef.GroupFrom(0, "Errors Handling",
			keydef.Key("errors.tolerance", text, nil, low, nil,
				"With all, and a dead letter queue or errors.log.enable, bad records are reported and skipped."),
		),
		keydef.GroupFrom(0, "Format",
			keydef.Key(decimalSetting, text, "BASE64", low, configdef.OneOfAnyCase("BASE64", "NUMERIC"),
				"How decimals are written in JSON."),
		),
		keydef.GroupFrom(0, "Troupe",
			keydef.Key(outageSetting, text, "wait", low, configdef.OneOfAnyCase("wait", "fail"),
				"With wait, an outage is retried until it ends. With fail, it counts as a refusal of the request."),
			keydef.Key(inFlightSetting, configdef.Int, 1, medium, configdef.Between(1, 1000),
				"The concurrent requests of a task. Records stay in order for each key; without a key, for "+
					"each partition."),
			keydef.Key(idempotencySetting, text, nil, low, textValidator("header name", checkHeaderName),
				"A header that identifies the records of a request, so that the server can recognize a repetition."),
		),
	)...).AddRule(checkAuthorization).AddRule(checkProxy)
}

// invalid is the error of a validator. It does not quote the value, because URLs and headers may hold secrets.
func invalid(name string, reason error) error {
	return configdef.ErrorOn(name, "Invalid value for configuration %s: %v", name, reason)
}

// textValidator accepts null, and a non-blank string that passes check.
func textValidator(valid string, check func(string) error) configdef.Validator {
	return configdef.Lambda(func(name string, value any) error {
		text, ok := value.(string)
		if !ok {
			return nil
		}
		if text == "" {
			return invalid(name, errors.New("it is blank"))
		}
		if err := check(text); err != nil {
			return invalid(name, err)
		}
		return nil
	}, valid)
}

func listValidator(valid string, check func(string) error) configdef.Validator {
	return configdef.Lambda(func(name string, value any) error {
		entries, _ := value.([]string)
		for i, entry := range entries {
			if err := check(entry); err != nil {
				return invalid(name, errors.New("entry "+strconv.Itoa(i+1)+": "+err.Error()))
			}
		}
		return nil
	}, valid)
}

func checkURL(text string) error {
	if strings.ContainsAny(text, "{} ") {
		return errors.New("it has braces or spaces. Variables are not supported; percent-encode literal characters")
	}
	_, err := httpclient.ParseURL(text)
	return err
}

func checkHost(text string) error {
	if strings.ContainsAny(text, "/@?# ") {
		return errors.New("it is not a host name or an address")
	}
	return nil
}

func checkHeader(entry string) error {
	name, value, ok := strings.Cut(entry, ":")
	if !ok {
		return errors.New("it is not of the form name:value")
	}
	if err := checkHeaderName(strings.TrimSpace(name)); err != nil {
		return err
	}
	return checkHeaderValue(value)
}

func checkHeaderName(name string) error {
	if !httpguts.ValidHeaderFieldName(name) {
		return errors.New("the header's name is empty or has characters that HTTP does not allow")
	}
	switch name = http.CanonicalHeaderKey(name); name {
	case "Connection", "Content-Length", "Expect", "Host", "Transfer-Encoding", "Upgrade":
		return errors.New("the HTTP client manages the header " + name)
	}
	return nil
}

func checkHeaderValue(value string) error {
	if !httpguts.ValidHeaderFieldValue(value) {
		return errors.New("the header's value has a line break or another control character")
	}
	return nil
}

func checkStatus(text string) error {
	if status, err := strconv.Atoi(text); err != nil || status < 100 || status > 599 {
		return errors.New("it is not an HTTP status")
	}
	return nil
}

func checkAuthorization(v *configdef.Values) (errs []*configdef.Error) {
	kind := strings.ToLower(v.String(authTypeSetting))
	require := func(name string, set bool) {
		if !set {
			errs = append(errs, configdef.ErrorOn(name, "%s is required with %s=%s", name, authTypeSetting, kind))
		}
	}
	header := v.Password(authHeaderSetting).Reveal()
	switch kind {
	case authStatic:
		require(authHeaderSetting, header != "")
	case authOAuth:
		require(tokenURLSetting, !v.IsNull(tokenURLSetting))
		require(clientIDSetting, !v.IsNull(clientIDSetting))
		require(clientSecretSetting, v.Password(clientSecretSetting).Reveal() != "")
	}
	if header != "" && kind != authStatic {
		errs = append(errs, configdef.ErrorOn(authHeaderSetting, "%s is sent only with %s=%s. Set that, or remove it",
			authHeaderSetting, authTypeSetting, authStatic))
	} else if err := checkHeaderValue(header); err != nil {
		errs = append(errs, configdef.Errors(invalid(authHeaderSetting, err))...)
	}
	return errs
}

func checkProxy(v *configdef.Values) []*configdef.Error {
	hasHost, hasPort := !v.IsNull(proxyHostSetting), v.Int(proxyPortSetting) > 0
	if hasHost == hasPort {
		return nil
	}
	given, missing := proxyHostSetting, proxyPortSetting
	if hasPort {
		given, missing = missing, given
	}
	return []*configdef.Error{configdef.ErrorOn(missing, "%s needs %s", given, missing)}
}
