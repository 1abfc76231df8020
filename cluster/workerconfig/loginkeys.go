package workerconfig

import "github.com/troupeio/troupe/codec/configdef"

// OpenPaths is the setting that lists the paths that need no login.
const OpenPaths = "rest.open.paths"

// loginKeys are the settings of open paths and of OpenID Connect.
var loginKeys = []configdef.Key{
	{Name: OpenPaths, Type: configdef.List, Default: "", Importance: configdef.Medium, Group: "Troupe", Order: 62,
		Doc: "Paths that need no login, for probes and Prometheus: `/health` (includes `/health/ready`), " +
			"`/health/ready` and `/metrics`."},
	{Name: "rest.oidc.issuer.url", Type: configdef.String, Importance: configdef.Medium, Group: "Troupe", Order: 63,
		Doc: "The issuer of an OpenID Connect provider, exactly as in its tokens. Setting it turns roles on. Kafka's " +
			"TLS settings with the prefix `rest.oidc.` apply to its connections."},
	{Name: "rest.oidc.roles", Type: configdef.String, Importance: configdef.Medium, Group: "Troupe", Order: 64,
		Doc: "The roles of groups, separated by semicolons: `GROUP=ROLE` or `GROUP=ROLE:PATTERN,PATTERN`. The group " +
			"`*` contains every user of the provider. `[topics:PATTERN,PATTERN]` after a role limits its topics."},
	{Name: "rest.oidc.groups.claim", Type: configdef.List, Default: "groups", Importance: configdef.Medium,
		Group: "Troupe", Order: 65,
		Doc: "The claims that list a user's groups. Dots select a nested claim, as in `realm_access.roles`."},
	{Name: "rest.oidc.user.claim", Type: configdef.List, Default: "preferred_username,email,sub",
		Importance: configdef.Low, Group: "Troupe", Order: 66,
		Doc: "The claims that can name the user in events and the audit log. The first that a token has is used."},
	{Name: "rest.oidc.audience", Type: configdef.List, Default: "", Importance: configdef.Medium, Group: "Troupe",
		Order: 67,
		Doc:   "A bearer token needs one of these values in its `aud` claim. The default is `rest.oidc.client.id`."},
	{Name: "rest.oidc.client.id", Type: configdef.String, Importance: configdef.Medium, Group: "Troupe", Order: 68,
		Doc: "Troupe's client at the provider. With `rest.ui.enable`, it turns on the login of the web UI."},
	{Name: "rest.oidc.client.secret", Type: configdef.PasswordType, Importance: configdef.Medium, Group: "Troupe",
		Order: 69, Doc: "The client's secret. A public client has none."},
	{Name: "rest.oidc.scopes", Type: configdef.List, Default: "profile,email", Importance: configdef.Low,
		Group: "Troupe", Order: 70, Doc: "The scopes that the login requests in addition to `openid`."},
	{Name: "rest.oidc.redirect.url", Type: configdef.String, Importance: configdef.Low, Group: "Troupe", Order: 71,
		Doc: "The URL of `/login/callback` as browsers reach it. Set it behind a proxy or load balancer. The default " +
			"uses the scheme and Host header of the request."},
	{Name: "rest.oidc.session.secret", Type: configdef.PasswordType, Importance: configdef.Medium, Group: "Troupe",
		Order: 72,
		Doc: "At least 32 random characters that encrypt the session cookies, the same on all nodes. The login " +
			"requires it. Changing it ends all sessions."},
	{Name: "rest.oidc.session.ms", Type: configdef.Long, Default: "28800000", Importance: configdef.Low,
		Group: "Troupe", Order: 73, Validator: configdef.AtLeast(1000),
		Doc: "How long a session of the web UI lasts. A change of a user's groups takes effect at the next login."},
}
