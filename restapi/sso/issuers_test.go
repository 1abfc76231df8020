package sso

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/testidp"
)

// The provider is the transport in these tests, so no request leaves the process.

func TestEntraTokens(t *testing.T) {
	const tenant = "11111111-2222-3333-4444-555555555555"
	idp := testidp.New(issuer+"/"+tenant+"/v2.0", nil)
	a := start(t, idp, "issuer.url", idp.Issuer, "groups.claim", "groups,roles")
	v1 := claims{"iss": "https://sts.windows.net/" + tenant + "/", "aud": "api://troupe", "preferred_username": nil,
		"upn": "ana@example.com", "roles": []string{"platform"}}
	expectToken(t, a, "version 1", idp.Token("ana", v1), "ana@example.com [admin]")
	expectToken(t, a, "version 2", idp.Token("ana", claims{"roles": "platform"}), "ana [admin]")
	expectToken(t, a, "another application", idp.Token("ana", v1, claims{"aud": "api://other"}), "refused")
	for _, other := range []string{"https://sts.windows.net/9" + tenant[1:] + "/", ""} {
		expectToken(t, a, "another tenant", idp.Token("ana", v1, claims{"iss": other}), "refused")
	}

	var log strings.Builder
	a.log = slog.New(slog.NewTextHandler(&log, nil))
	expectToken(t, a, "overage", idp.Token("ana", claims{"_claim_names": claims{"groups": "src1"},
		"_claim_sources": claims{"src1": claims{"endpoint": issuer + "/groups"}}}), "ana []")
	if !strings.Contains(log.String(), "overage") || strings.Contains(log.String(), "check rest.oidc.roles") {
		t.Errorf("the log: %s", &log)
	}
}

func TestCognitoTokens(t *testing.T) {
	idp := testidp.New(issuer, nil)
	a := start(t, idp, "groups.claim", "cognito:groups")
	token := claims{"aud": nil, "client_id": "troupe", "token_use": "access", "preferred_username": nil,
		"username": "ana", "cognito:groups": []string{"platform"}}
	expectToken(t, a, "access token", idp.Token("x", token), "ana [admin]")
	expectToken(t, a, "another client", idp.Token("x", token, claims{"client_id": "other"}), "refused")
	expectToken(t, a, "another audience", idp.Token("x", token, claims{"aud": "other"}), "refused")
	expectToken(t, a, "no issuer", idp.Token("x", token, claims{"iss": nil}), "refused")
}

func TestSharedIssuerAdmitsNoStranger(t *testing.T) {
	idp := testidp.New("https://accounts.google.com", nil)
	_, problems := readConfig(settings(t, "issuer.url", idp.Issuer, "roles", "a=admin; *=viewer"))
	if !strings.Contains(fmt.Sprint(problems), "rest.oidc.groups.claim=hd") {
		t.Errorf("the group *: %v", problems)
	}
	a := start(t, idp, "issuer.url", idp.Issuer, "groups.claim", "hd,email",
		"roles", "example.com=viewer; ana@example.com=admin")
	for want, c := range map[string]claims{
		"x [viewer]": {"hd": "example.com", "iss": "accounts.google.com"},
		"x [admin]":  {"email": "ana@example.com", "email_verified": true},
		"x []":       {"email": "ana@example.com", "email_verified": false, "hd": "other.example"},
	} {
		expectToken(t, a, fmt.Sprint(c), idp.Token("x", c), want)
	}
}
