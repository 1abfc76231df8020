package workerconfig

import "github.com/troupeio/troupe/codec/configdef"

// accessKeys are the settings of users, roles and the audit log.
var accessKeys = []configdef.Key{
	{Name: "rest.users.file", Type: configdef.String, Importance: configdef.High, Group: "Troupe", Order: 60,
		Doc: "The file with the users of the REST API, their roles, hashed passwords and tokens. `troupe users` " +
			"edits it, and the worker reloads it. Setting it turns roles on."},
	{Name: "rest.roles.provider.prefixes", Type: configdef.List, Default: "", Importance: configdef.Medium,
		Group: "Troupe", Order: 61,
		Doc: "With roles on, the config provider references that editors may use, such as " +
			"`file:/etc/troupe/secrets/`. `{connector}` stands for the connector's name. Admins may use any reference."},
	{Name: "audit.log.file", Type: configdef.String, Importance: configdef.Medium, Group: "Troupe", Order: 62,
		Doc: "The file to which the worker appends a line of JSON for each write, refusal and sensitive read."},
	{Name: "audit.log.topic", Type: configdef.String, Importance: configdef.Medium, Group: "Troupe", Order: 63,
		Doc: "The topic that receives a record for each write, refusal and sensitive read. The worker creates it " +
			"if it is missing."},
}
