package kafkaprops

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/internal/httpclient"
)

const confluentHandler = "io.confluent.kafka.clients.plugins.auth.token.TokenUserLoginCallbackHandler"

// confluentTokens logs in at Confluent's metadata service (MDS), trying its URLs in order.
func (l *saslLogin) confluentTokens(m loginModule) (tokenSource, error) {
	const option = "metadataServerUrls"
	user, password, err := m.userPassword()
	if err != nil {
		return nil, err
	}
	servers := configdef.SplitList(m.options[option])
	if len(servers) == 0 || slices.ContainsFunc(servers, func(s string) bool { return !isHTTP(s) }) {
		return nil, configdef.ErrorOn(jaasName, "Confluent's token handler needs http or https URLs as %s in %s",
			option, jaasName)
	}
	conf, err := WatchTLS(tokenEndpointUse, l.ssl, false)
	if err != nil {
		return nil, err
	}
	client := l.tokenClient(conf)
	return l.cached(option, func(ctx context.Context) (string, time.Duration, error) {
		var errs []error
		for _, server := range servers {
			token, life, err := client.token(ctx, httpclient.TokenRequest{User: user, Password: password,
				URL: strings.TrimRight(server, "/") + "/security/1.0/authenticate"})
			if err == nil {
				return token, life, nil
			}
			errs = append(errs, err)
		}
		return "", 0, errors.Join(errs...)
	}), nil
}
