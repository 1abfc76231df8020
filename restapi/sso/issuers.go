package sso

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// sharedIssuers sign tokens for anyone who has an account with them, in any organization.
var sharedIssuers = []string{
	"accounts.google.com", "token.actions.githubusercontent.com", "gitlab.com", "appleid.apple.com", "slack.com",
	"login.salesforce.com", "www.facebook.com", "www.linkedin.com/oauth", "agent.buildkite.com", "app.terraform.io",
	"login.microsoftonline.com/9188040d-6c67-4c5b-b112-36a304b66dad/v2.0", // personal Microsoft accounts
}

func isShared(issuer string) bool {
	u, err := url.Parse(strings.ToLower(issuer))
	return err == nil && slices.Contains(sharedIssuers, u.Hostname()+strings.TrimRight(u.Path, "/"))
}

// checkStrangers refuses a role for all users of a shared issuer.
func checkStrangers(issuer string, bindings []binding) error {
	if isShared(issuer) && slices.ContainsFunc(bindings, func(b binding) bool { return b.group == allUsers }) {
		return fmt.Errorf("the group * would admit anyone with an account at %s. Give the role to a claim that "+
			"names your organization; for Google, set rest.oidc.groups.claim=hd and write example.com=viewer", issuer)
	}
	return nil
}

// entraV1Issuer returns the issuer of the version 1 access tokens of an Entra ID tenant, or "" if issuer is not a
// tenant's v2.0 endpoint. Applications get such tokens by default, and the same keys sign them.
func entraV1Issuer(issuer string) string {
	tenant := regexp.MustCompile(`^https?://[^/]+/([0-9a-f-]{36})/v2\.0$`).FindStringSubmatch(issuer)
	if tenant == nil {
		return ""
	}
	return "https://sts.windows.net/" + tenant[1] + "/"
}

func (c claims) text(name string) string {
	text, _ := c[name].(string)
	return text
}

// standardize fills in the audience and the user's name, which access tokens of Cognito and Entra ID have elsewhere.
func (p *provider) standardize(v *verified) {
	c, name := v.claims, ""
	switch {
	case c["aud"] == nil && c.text("client_id") != "":
		v.Audience, name = []string{c.text("client_id")}, c.text("username")
	case v.Issuer == p.v1Issuer:
		name = cmp.Or(c.text("upn"), c.text("unique_name"))
	}
	if name != "" && c.text("preferred_username") == "" {
		c["preferred_username"] = name
	}
}
