package server

import (
	"cmp"
	"strings"

	"github.com/troupeio/troupe/connectors/search/internal/settings"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/awsauth"
	"github.com/troupeio/troupe/internal/httpclient"
)

var awsSettings = []string{"aws.access_key_id", "aws.secret_access_key", "aws.sts.role.arn"}

// authorizer returns the configured authentication, which may be nil, and the names of its settings.
func authorizer(c *settings.Config) (httpclient.Authorizer, []string) {
	login := []string{settings.UsernameKey, settings.PasswordKey}
	switch key := strings.TrimSpace(c.APIKey.Reveal()); {
	case key != "":
		return httpclient.Static("ApiKey " + key), []string{settings.APIKeyKey}
	case c.AWS.Region != "":
		return awsauth.NewSigner(c.AWS, cmp.Or(c.AWSService, "es"), credentialsOutage), awsSettings
	case c.Username != "":
		return httpclient.Basic(c.Username, c.Password.Reveal()), login
	}
	return nil, login
}

func credentialsOutage(err error) error {
	return advice.With(outage{err}, advice.Authentication,
		advice.Edit("Give the worker or the connector valid AWS credentials.", awsSettings...))
}
