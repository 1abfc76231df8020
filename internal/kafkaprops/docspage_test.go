package kafkaprops

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// writeDocs writes docs/kafka-clients.md: how properties are combined, and every row
// of the table.
func writeDocs(w io.Writer) error {
	var s strings.Builder
	s.WriteString(docsHead)
	for _, section := range []struct {
		title, intro string
		rows         []Entry
	}{
		{"All clients", "", commonTable()},
		{"TLS", docsTLS, tlsTable()},
		{"SASL", docsSASL, saslTable()},
		{"Producer", docsProducer, producerTable()},
		{"Consumer", "", consumerTable()},
		{"Admin", "", adminTable()},
	} {
		fmt.Fprintf(&s, "\n## %s\n\n", section.title)
		if section.intro != "" {
			s.WriteString(section.intro + "\n\n")
		}
		s.WriteString("| Property | Clients | Type | Kafka's default | Here | |\n|---|---|---|---|---|---|\n")
		rows := slices.Clone(section.rows)
		slices.SortStableFunc(rows, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
		for _, e := range rows {
			fmt.Fprintf(&s, "| `%s` | %s | %s | %s | %s | %s |\n", e.Name, e.kinds.text(),
				strings.ToLower(string(e.Type)), e.defaultText(), e.Effect, strings.ReplaceAll(e.Note, "|", `\|`))
		}
	}
	_, err := io.WriteString(w, s.String())
	return err
}

func (s kindSet) text() string {
	if s == every {
		return "all"
	}
	var names []string
	for _, k := range []Kind{Producer, Consumer, Admin} {
		if s.has(k) {
			names = append(names, k.String())
		}
	}
	return strings.Join(names, ", ")
}

func (e *Entry) defaultText() string {
	switch {
	case e.Required:
		return "required"
	case e.Null:
		return "null"
	case e.Default == "":
		return "empty"
	default:
		return "`" + strings.ReplaceAll(e.Default, ",", ", ") + "`"
	}
}

const docsHead = `# Kafka client properties

Configure Kafka clients as in Kafka Connect, with the property names of Kafka's Java clients. A client's
properties are merged from three layers, and later layers take precedence:

1. built-in values,
2. the worker's settings with the prefix ` + "`producer.`, `consumer.` or `admin.`" + `,
3. the connector's overrides, ` + "`producer.override.`, `consumer.override.` or `admin.override.`" + `, subject to
   ` + "`connector.client.config.override.policy`" + ` (All, None, Principal or Allowlist).

Connectors' producers and consumers inherit only ` + "`bootstrap.servers`" + ` from the worker's settings without prefix; the
worker's own clients and connectors' admin clients use them all. A worker that needs SASL or TLS therefore repeats the
security settings with the prefixes, as with Kafka Connect. Of the producer-only and consumer-only properties, the worker's own
clients use ` + "`max.request.size`, `compression.*`, `fetch.max.bytes`, `max.partition.fetch.bytes`, `client.rack` and `check.crcs`" + `:
their durability settings and start offsets are fixed.

| Client | Built-in values |
|---|---|
| source producer | ` + "`max.block.ms=9223372036854775807`, `enable.idempotence=true`, `acks=all`, `max.in.flight.requests.per.connection=5`, `delivery.timeout.ms=2147483647`, `client.id=connector-producer-<task>`; where a setting excludes idempotence, `enable.idempotence=false` and `max.in.flight.requests.per.connection=1`, Kafka Connect's values" + ` |
| sink consumer | ` + "`group.id=connect-<name>`, `enable.auto.commit=false`, `auto.offset.reset=earliest`, `client.id=connector-consumer-<task>`" + ` |
| source offsets consumer | ` + "`enable.auto.commit=false`, `auto.offset.reset=earliest`, `isolation.level=read_committed`" + `; no group |
| admin | ` + "`client.id=connector-adminclient-<task>`" + ` |

A change data capture connector opens its own clients for a schema history or a signal topic. They take the same properties
under the connector's prefixes, and the worker's confinement applies to their files. If the connector names no bootstrap servers for them,
they use the servers, TLS and SASL of the task's producer, and accept no security properties of their own.

Troupe treats each property in one of four ways:

* **mapped**: it works as in Kafka's client, with the differences noted in its row.
* **used by the worker**: the worker acts on it, not the client.
* **no effect**: it is accepted, ignored and logged once.
* **refused unless default**: another value prevents worker startup or fails the connector, because ignoring it would
  be wrong or unsafe.

An unknown property is accepted, ignored and logged once. A value that Kafka's client would
reject is rejected with Kafka's message. Passwords never appear in messages.
`

const docsTLS = `Keystores and truststores are read when a client is created, and when TLS overrides are validated, on the node that
receives the request. A JKS or PKCS12 file needs its password. A PEM file must not have one, but its key may.
Inline PEM text can be on a single line. The same settings apply to TLS listeners, together with
` + "`ssl.client.auth`" + ` (none, requested, required).

Some servers that Java's clients accept are rejected. The error suggests the fix:

| The server | Fix |
|---|---|
| has a certificate with its name only as common name (CN) | get a certificate with a ` + "`subjectAltName`" + `; or set ` + "`ssl.endpoint.identification.algorithm=`" + `, which disables host name verification |
| has a certificate that your own CA signed with SHA-1 | get one that is signed with SHA-256; or put the server's own certificate into the trust store |
| has a certificate from a CA whose certificate lacks ` + "`CA:TRUE`" + ` or ` + "`keyCertSign`" + `, as keytool creates them without ` + "`-ext bc`" + ` | reissue the CA certificate; or put the server's own certificate into the trust store |
| has a certificate with a negative serial number | get another; or start Troupe with the environment variable ` + "`GODEBUG=x509negativeserial=1`" + ` |
| supports only cipher suites without forward secrecy, which exchange keys by RSA | enable ECDHE on the server; or list its suites, such as ` + "`ssl.cipher.suites=TLS_RSA_WITH_AES_256_GCM_SHA384`" + ` |

A schema registry's settings have the prefix ` + "`schema.registry.`" + `. For databases, use the URL's TLS parameters; their errors don't suggest the fix.`

const docsSASL = `Mechanisms and what they need in ` + "`sasl.jaas.config`" + `:

| Mechanism | Login module | Options |
|---|---|---|
| PLAIN | ` + "`" + plainModule + "`" + ` | ` + "`username`, `password`" + ` |
| SCRAM-SHA-256, SCRAM-SHA-512 | ` + "`" + scramModule + "`" + ` | ` + "`username`, `password`, `tokenauth`" + ` |
| OAUTHBEARER | ` + "`" + oauthModule + "`" + ` | ` + "`clientId`, `clientSecret`, `scope`, `extension_<name>`, `ssl.*` for the token endpoint" + `; without an endpoint ` + "`unsecuredLoginStringClaim_sub`" + ` and similar options create an unsecured token for development |
| AWS_MSK_IAM | ` + "`" + iamModule + "`" + ` | ` + "`awsProfileName`; to assume a role `awsRoleArn`, `awsRoleSessionName`, `awsRoleExternalId`, `awsStsRegion`, " +
	"`awsRoleAccessKeyId`, `awsRoleSecretAccessKey`, `awsRoleSessionToken`" + ` |
| GSSAPI | ` + "`" + kerberosModule + "`" + ` | ` + "`useKeyTab=true`, `keyTab`, `principal`, `serviceName`" + `; ticket caches are refused |

AWS credentials come from [the AWS SDK's default chain](secrets.md#aws-credentials), which includes web identity and roles.
The region is read from the broker's name, else from ` + "`AWS_REGION` or `AWS_DEFAULT_REGION`" + `. Kerberos reads
` + "`-Djava.security.krb5.conf`, else `KRB5_CONFIG`, else `/etc/krb5.conf`" + `.

` + docsHandlers

const docsHandlers = "### OAuth callback handlers\n\n" +
	"Troupe fetches the token itself when `" + handlerName + "` names one of these; their jars are not needed.\n\n" +
	"| Handler | Credentials |\n|---|---|\n" +
	"| `" + strimziHandler + "` | its `oauth.*` options, from system properties, `OAUTH_*` variables or the login " +
	"module: a client secret, a client assertion, a refresh token, a password grant, or a given access token |\n" +
	"| `" + confluentHandler + "` | `username`, `password` and `metadataServerUrls` of the login module, with the " +
	"client's `ssl.*` settings |\n" +
	"| `" + googleHandler + "` | a service account's key file in `" + googleKeyVariable + "`, or the metadata server " +
	"in `" + googleHostVariable + "` (`metadata.google.internal` on Google Cloud; Troupe does not probe for it). " +
	"Credentials of users and of external accounts are refused |\n\n" +
	"### SASL properties"

const docsProducer = `The producer chooses partitions as Kafka's does: the record's explicit partition, else the murmur2 hash of the key,
else sticky partitioning. Topics are created automatically if the brokers allow it.`
