// Package settings declares and parses the settings of the Iceberg sink.
package settings

import (
	"strings"
	"sync"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/s3/store"
	"github.com/troupeio/troupe/connectors/internal/unavailable"
	"github.com/troupeio/troupe/internal/httpclient"
	"github.com/troupeio/troupe/internal/tablecopy"
)

// The names of settings.
const (
	CatalogPrefix = "iceberg.catalog."
	URI           = CatalogPrefix + "uri"

	Tables      = "iceberg.tables"
	TableFormat = "troupe.iceberg.table.format"
	Dynamic     = "iceberg.tables.dynamic-enabled"
	RouteField  = "iceberg.tables.route-field"
	AutoCreate  = "iceberg.tables.auto-create-enabled"
	Evolve      = "iceberg.tables.evolve-schema-enabled"
	ReplaceNull = "iceberg.tables.replace-null-with-default"
	Upsert      = "iceberg.tables.upsert-mode-enabled"
	CDCField    = "iceberg.tables.cdc-field"
	IDColumns   = defaultPrefix + "id-columns"
	PartitionBy = defaultPrefix + "partition-by"
	Interval    = "iceberg.control.commit.interval-ms"

	ControlTopic       = "iceberg.control.topic"
	ControlGroupPrefix = "iceberg.control.group-id-prefix"
	ConnectGroup       = "iceberg.connect.group-id"

	catalogType   = CatalogPrefix + "type"
	forceOptional = "iceberg.tables.schema-force-optional"
	ignoreCase    = "iceberg.tables.schema-case-insensitive"
	placeholder   = "unavailable.value.placeholder"

	defaultPrefix = "iceberg.tables.default-"
	tablePrefix   = "iceberg.table."
	createPrefix  = "iceberg.tables.auto-create-props."
	writePrefix   = "iceberg.tables.write-props."
)

const (
	high, medium, low     = configdef.High, configdef.Medium, configdef.Low
	text, secret, boolean = configdef.String, configdef.PasswordType, configdef.Boolean
)

// Def returns the definition of the settings.
var Def = sync.OnceValue(func() *configdef.Def {
	def := configdef.New()
	for _, group := range [][]configdef.Key{catalogKeys(), storageKeys(), tableKeys(), commitKeys(), ownKeys()} {
		for _, k := range group {
			def.Define(k)
		}
	}
	for _, prefix := range []string{CatalogPrefix, tablePrefix, createPrefix, writePrefix, "iceberg.kafka."} {
		def.TakePrefix(prefix)
	}
	return def.AddRule(checkRouting).AddRule(checkTables).AddRule(checkCatalog)
})

// property returns a setting that the catalog can also supply, so it has no default.
func property(name string, t configdef.Type, v configdef.Validator, doc string) configdef.Key {
	return keydef.Key(CatalogPrefix+name, t, nil, medium, v, doc)
}

func catalogKeys() []configdef.Key {
	url := keydef.Check("an http or https URL", func(name, text string) error {
		if _, err := httpclient.ParseURL(text); err != nil {
			return configdef.ErrorOn(name, "%s: %v", name, err)
		}
		return nil
	})
	return keydef.Group("Catalog",
		property("type", text, catalogKind("rest"), "The kind of catalog. Set this or catalog-impl."),
		property("catalog-impl", text, catalogKind("org.apache.iceberg.rest.RESTCatalog"), "The catalog's class."),
		property("uri", text, url, "The URL of the REST catalog, without /v1. Required."),
		property("warehouse", text, nil, "The warehouse to request from the catalog."),
		property("token", secret, nil, "A bearer token."),
		property("credential", secret, nil, "OAuth2 client credentials, as id:secret."),
		property("oauth2-server-uri", text, url, "The token endpoint. The default is the catalog's v1/oauth/tokens."),
		property("scope", text, nil, "The OAuth2 scope. The default is catalog."),
		property("rest.auth.type", text, only("none", "basic", "oauth2", "sigv4"),
			"The authentication. By default it follows from the other settings."),
		property("rest.auth.basic.username", text, nil, "The user for basic authentication."),
		property("rest.auth.basic.password", secret, nil, "The password for basic authentication."),
		property("rest.sigv4-enabled", boolean, nil, "Sign catalog requests with AWS credentials."),
		property("rest.signing-name", text, nil, "The service to sign for, such as glue. The default is execute-api."),
		property("rest.signing-region", text, nil, "The region to sign for. The default is client.region."),
		property("rest.access-key-id", text, nil, "The access key to sign with. The default is the worker's."),
		property("rest.secret-access-key", secret, nil, "The secret of rest.access-key-id."),
		property("rest.session-token", secret, nil, "The session token of rest.access-key-id."))
}

func storageKeys() []configdef.Key {
	return keydef.Group("Storage",
		property("io-impl", text, only("org.apache.iceberg.aws.s3.S3FileIO", "org.apache.iceberg.io.ResolvingFileIO"),
			"The class for file access. Both values mean S3."),
		property("client.region", text, nil, "The buckets' region. The default is AWS_REGION, or else us-east-1."),
		property("client.assume-role.arn", text, nil, "A role to assume, unless an access key is set."),
		property("s3.endpoint", text, store.URLValidator(), "The endpoint of a store other than AWS."),
		property("s3.path-style-access", boolean, nil, "Put the bucket in the URL's path instead of its host name."),
		property("s3.access-key-id", text, nil, "The access key. The default is the worker's AWS credentials."),
		property("s3.secret-access-key", secret, nil, "The secret of s3.access-key-id."),
		property("s3.session-token", secret, nil, "The session token of s3.access-key-id."),
		property("s3.sse.type", text, only("none", "s3", "kms", "dsse-kms", "custom"), "The server-side encryption."),
		property("s3.sse.key", secret, nil, "The KMS key, or with the type custom your own key in base64."),
		property("s3.acl", text, nil, "The canned ACL of new files."))
}

func tableKeys() []configdef.Key {
	return keydef.Group("Tables",
		keydef.Key(Tables, configdef.List, nil, high, nil, "The tables to write, each as namespace.table."),
		keydef.Key(Dynamic, boolean, false, medium, nil, "Take the table's name from the route field, in lower case."),
		keydef.Key(RouteField, text, nil, medium, nil, "The field that selects a record's tables. Dots separate levels."),
		keydef.Key(AutoCreate, boolean, false, medium, nil, "Create a missing table and its namespace."),
		keydef.Key(Evolve, boolean, false, medium, nil, "Add columns, widen int and float, and make columns optional."),
		keydef.Key(forceOptional, boolean, false, low, nil, "Make every new column optional."),
		keydef.Key(ignoreCase, boolean, false, low, nil, "Match fields to columns in any letter case."),
		keydef.Key(ReplaceNull, boolean, true, medium, nil,
			"Write a field's default in place of NULL. In upsert mode the default is false."),
		keydef.Key(PartitionBy, text, nil, medium, termsValidator(), "The partitioning of new tables."),
		keydef.Key(defaultPrefix+"commit-branch", text, nil, low, nil, "The branch to commit to. The default is main."),
		keydef.Key(Upsert, boolean, false, high, nil, "Keep one row for each id, and apply deletes and truncates."),
		keydef.Key(CDCField, text, nil, low, nil, "The field with a flat record's operation. It turns on upsert mode."),
		keydef.Key(IDColumns, text, nil, medium, nil, "The columns that identify a row in upsert mode. The default "+
			"is the table's identifier fields, or else the fields of the record's key."))
}

func commitKeys() []configdef.Key {
	unused := func(name string, t configdef.Type, def any) configdef.Key {
		return keydef.Key(name, t, def, low, nil, keydef.NoEffect)
	}
	return keydef.Group("Commits",
		keydef.Key(Interval, configdef.Int, 300_000, high, configdef.AtLeast(1), "The time between a task's commits."),
		keydef.Key(ControlTopic, text, "control-iceberg", low, nil,
			"The jar's control topic, which tasks check for uncommitted files. Empty turns the check off."),
		keydef.Key(ConnectGroup, text, nil, low, nil, "The jar's consumer group, used only at a takeover."),
		unused(ControlGroupPrefix, text, "cg-control-"),
		unused("iceberg.catalog", text, "iceberg"),
		unused("iceberg.control.commit.timeout-ms", configdef.Int, 30_000),
		unused("iceberg.control.commit.threads", configdef.Int, nil),
		unused("iceberg.control.commit.max-consecutive-failures", configdef.Int, 1),
		unused("iceberg.coordinator.transactional.prefix", text, nil),
		unused("iceberg.coordinator-executor-keep-alive-timeout-ms", configdef.Long, 120_000))
}

func ownKeys() []configdef.Key {
	return keydef.Group("Troupe",
		keydef.Key(TableFormat, text, nil, high, keydef.Text("a name such as lake.${topic}", CheckName),
			"Write each topic to its own table. ${topic} is the topic after transforms, with _ for each dot."),
		keydef.Key(tablecopy.TargetSetting, boolean, false, low, nil, "Create and migrate tables from the definitions "+
			"of a source with troupe.table.definitions. It turns on upsert mode, and the table format takes "+
			"${source.schema} and ${source.table} instead of ${topic}."),
		keydef.Key(placeholder, text, unavailable.Default, low, unavailable.Validator(),
			"The source's placeholder for an unchanged large value. In upsert mode a row with it is a bad record."))
}

func termsValidator() configdef.Validator {
	return keydef.Text("columns, and year, month, day, hour, bucket or truncate of a column", func(text string) error {
		_, err := meta.ParseTerms(text)
		return err
	})
}

// only accepts some values in any case. Every other needs the jar.
func only(values ...string) configdef.Validator {
	return keydef.Check(strings.Join(values, ", "), func(name, text string) error {
		for _, v := range values {
			if strings.EqualFold(v, text) {
				return nil
			}
		}
		return keydef.Unsupported(name, text)
	})
}

func catalogKind(rest string) configdef.Validator {
	return keydef.Check(rest, func(name, text string) error {
		if strings.Contains(strings.ToLower(text), "glue") {
			return keydef.NeedsJar(name, "%s: Troupe reaches Glue only as a REST catalog, with type=rest, "+
				"uri=https://glue.REGION.amazonaws.com/iceberg, rest.sigv4-enabled=true and rest.signing-name=glue", name)
		}
		return only(rest).Validate(name, text)
	})
}
