package workerconfig

import "github.com/troupeio/troupe/codec/configdef"

// What becomes of TLS and SASL settings is in the page of client properties; here is
// whether they have an effect at all. A test holds that to the clients' table.
const (
	tlsDoc      = "See [TLS](kafka-clients.md#tls)"
	tlsNoEffect = "No effect, see [TLS](kafka-clients.md#tls)"
	tlsRefused  = "Only the default, or what [TLS](kafka-clients.md#tls) names"

	saslDoc      = "See [SASL](kafka-clients.md#sasl)"
	saslNoEffect = "No effect, see [SASL](kafka-clients.md#sasl)"
	saslRefused  = "Only the default, or what [SASL](kafka-clients.md#sasl) names"
)

// commonKeys are the settings of distributed and standalone workers.
var commonKeys = []configdef.Key{
	{Name: "bootstrap.servers", Type: configdef.List, Default: "localhost:9092", Importance: configdef.High,
		Doc: "Brokers for the initial connection. Used for the internal topics and the worker group, and by " +
			"connectors' clients unless they override it"},
	{Name: "client.dns.lookup", Type: configdef.String, Default: "use_all_dns_ips", Importance: configdef.Medium,
		Doc:       "How broker host names are resolved; only use_all_dns_ips is supported",
		Validator: configdef.OneOf("use_all_dns_ips", "resolve_canonical_bootstrap_servers_only")},
	{Name: "key.converter", Type: configdef.String, Default: configdef.Required, Importance: configdef.High,
		Doc: "Default key converter: a class or a short name. Its options are key.converter.*"},
	{Name: "key.converter.plugin.version", Type: configdef.String, Default: nil, Importance: configdef.Low, Doc: "version range for the class"},
	{Name: "value.converter", Type: configdef.String, Default: configdef.Required, Importance: configdef.High,
		Doc: "Default value converter. Its options are value.converter.*"},
	{Name: "value.converter.plugin.version", Type: configdef.String, Default: nil, Importance: configdef.Low, Doc: "same for value"},
	{Name: "task.shutdown.graceful.timeout.ms", Type: configdef.Long, Default: "5000", Importance: configdef.Low, Doc: "How long a task may take to stop before it is abandoned"},
	{Name: "offset.flush.interval.ms", Type: configdef.Long, Default: "1000", Importance: configdef.Low,
		Doc: "How often source offsets and sink offsets are committed"},
	{Name: "offset.flush.timeout.ms", Type: configdef.Long, Default: "5000", Importance: configdef.Low,
		Doc: "Timeout for committing offsets, and for Kafka to acknowledge a stopping task's records"},
	{Name: "plugin.path", Type: configdef.List, Default: nil, Importance: configdef.Low, Doc: "Directories scanned for plugins (dirs of jars, uber jars). Not subject to config providers"},
	{Name: "plugin.discovery", Type: configdef.String, Default: "hybrid_warn", Importance: configdef.Low, Doc: "only_scan / hybrid_warn / hybrid_fail / service_load: reflection scanning vs service manifests (KIP-898)", Validator: configdef.OneOfAnyCase("ONLY_SCAN", "SERVICE_LOAD", "HYBRID_WARN", "HYBRID_FAIL")},
	{Name: "metrics.sample.window.ms", Type: configdef.Long, Default: "30000", Importance: configdef.Low, Doc: "Length of each metric sample window", Validator: configdef.AtLeast(0)},
	{Name: "metrics.num.samples", Type: configdef.Int, Default: "2", Importance: configdef.Low, Doc: "Number of samples kept", Validator: configdef.AtLeast(1)},
	{Name: "metrics.recording.level", Type: configdef.String, Default: "INFO", Importance: configdef.Low, Doc: "Metric detail", Validator: configdef.OneOf("INFO", "DEBUG")},
	{Name: "metric.reporters", Type: configdef.List, Default: "org.apache.kafka.common.metrics.JmxReporter", Importance: configdef.Low, Doc: "Reporter classes"},
	{Name: "header.converter", Type: configdef.String, Default: "org.apache.kafka.connect.storage.SimpleHeaderConverter", Importance: configdef.Low,
		Doc: "Default header converter. Its options are header.converter.*"},
	{Name: "header.converter.plugin.version", Type: configdef.String, Default: nil, Importance: configdef.Low, Doc: "same for header"},
	{Name: "config.providers", Type: configdef.List, Default: "", Importance: configdef.Low, Doc: "Aliases of config providers. Each needs config.providers.ALIAS.class; its options are config.providers.ALIAS.param.NAME"},
	{Name: "connector.client.config.override.policy", Type: configdef.String, Default: "All", Importance: configdef.Medium, Doc: "Which client properties a connector may override: All, None, Principal (deprecated) or Allowlist"},
	{Name: "connector.client.config.override.allowlist", Type: configdef.List, Default: "", Importance: configdef.Medium,
		Doc: "With the policy Allowlist: the client properties that a connector may override, without prefixes " +
			"such as producer.override."},
	{Name: "topic.creation.enable", Type: configdef.Boolean, Default: "true", Importance: configdef.Low, Doc: "Allow topic.creation.* in source connectors"},
	{Name: "topic.tracking.enable", Type: configdef.Boolean, Default: "true", Importance: configdef.Low, Doc: "Record which topics connectors use"},
	{Name: "topic.tracking.allow.reset", Type: configdef.Boolean, Default: "true", Importance: configdef.Low, Doc: "Allow PUT /connectors/NAME/topics/reset"},
	{Name: "listeners", Type: configdef.List, Default: "http://:8083", Importance: configdef.Low,
		Doc: "Addresses of the REST API, http:// or https://"},
	{Name: "rest.advertised.host.name", Type: configdef.String, Default: nil, Importance: configdef.Low,
		Doc: "Host name that other workers use to reach this worker"},
	{Name: "rest.advertised.port", Type: configdef.Int, Default: nil, Importance: configdef.Low,
		Doc: "Port that other workers use to reach this worker"},
	{Name: "rest.advertised.listener", Type: configdef.String, Default: nil, Importance: configdef.Low, Doc: "Which listener other workers use: http or https"},
	{Name: "access.control.allow.origin", Type: configdef.String, Default: "", Importance: configdef.Low,
		Doc: "CORS origins that may use the REST API, separated by commas; `*` allows any. Modifying requests " +
			"from other origins are rejected"},
	{Name: "access.control.allow.methods", Type: configdef.String, Default: "", Importance: configdef.Low, Doc: "Methods that the pages of `access.control.allow.origin` may use, separated by commas; empty means GET,POST,HEAD"},
	{Name: "response.http.headers.config", Type: configdef.String, Default: "", Importance: configdef.Low,
		Doc: "Headers to add to every response: rules of the form 'set NAME:VALUE', separated by commas. Other " +
			"actions are add, and setDate and addDate, whose value is a number of milliseconds from now. Put a " +
			"rule that contains a comma in double quotes"},
	{Name: "ssl.client.auth", Type: configdef.String, Default: "none", Importance: configdef.Low, Doc: "Whether HTTPS listeners ask clients for certificates", Validator: configdef.OneOf("required", "requested", "none")},
	{Name: "rest.extension.classes", Type: configdef.List, Default: "", Importance: configdef.Low,
		Doc: "REST extensions; Kafka Connect's basic authentication is the only one supported"},
	{Name: "admin.listeners", Type: configdef.List, Default: nil, Importance: configdef.Low,
		Doc: "Separate addresses for /admin; an empty value disables /admin"},
}

// tlsKeys are the TLS settings, for connections to Kafka and, unless overridden, for the REST listeners.
var tlsKeys = []configdef.Key{
	{Name: "ssl.protocol", Type: configdef.String, Default: "TLSv1.3", Importance: configdef.Medium, Doc: tlsDoc},
	{Name: "ssl.provider", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: tlsRefused},
	{Name: "ssl.cipher.suites", Type: configdef.List, Default: "", Importance: configdef.Low, Doc: tlsDoc},
	{Name: "ssl.enabled.protocols", Type: configdef.List, Default: "TLSv1.2,TLSv1.3", Importance: configdef.Medium, Doc: tlsDoc},
	{Name: "ssl.keystore.type", Type: configdef.String, Default: "JKS", Importance: configdef.Medium, Doc: tlsDoc},
	{Name: "ssl.keystore.location", Type: configdef.String, Default: nil, Importance: configdef.High, Doc: tlsDoc},
	{Name: "ssl.keystore.password", Type: configdef.PasswordType, Default: nil, Importance: configdef.High, Doc: tlsDoc},
	{Name: "ssl.key.password", Type: configdef.PasswordType, Default: nil, Importance: configdef.High, Doc: tlsDoc},
	{Name: "ssl.keystore.key", Type: configdef.PasswordType, Default: nil, Importance: configdef.High, Doc: tlsDoc},
	{Name: "ssl.keystore.certificate.chain", Type: configdef.PasswordType, Default: nil, Importance: configdef.High, Doc: tlsDoc},
	{Name: "ssl.truststore.certificates", Type: configdef.PasswordType, Default: nil, Importance: configdef.High, Doc: tlsDoc},
	{Name: "ssl.truststore.type", Type: configdef.String, Default: "JKS", Importance: configdef.Medium, Doc: tlsDoc},
	{Name: "ssl.truststore.location", Type: configdef.String, Default: nil, Importance: configdef.High, Doc: tlsDoc},
	{Name: "ssl.truststore.password", Type: configdef.PasswordType, Default: nil, Importance: configdef.High, Doc: tlsDoc},
	{Name: "ssl.keymanager.algorithm", Type: configdef.String, Default: "SunX509", Importance: configdef.Low, Doc: tlsNoEffect},
	{Name: "ssl.trustmanager.algorithm", Type: configdef.String, Default: "PKIX", Importance: configdef.Low, Doc: tlsNoEffect},
	{Name: "ssl.endpoint.identification.algorithm", Type: configdef.String, Default: "https", Importance: configdef.Low, Doc: tlsDoc},
	{Name: "ssl.secure.random.implementation", Type: configdef.String, Default: nil, Importance: configdef.Low, Doc: tlsNoEffect},
	{Name: "ssl.engine.factory.class", Type: configdef.String, Default: nil, Importance: configdef.Low, Doc: tlsRefused},
}

// distributedKeys are the settings of distributed workers.
var distributedKeys = []configdef.Key{
	{Name: "group.id", Type: configdef.String, Default: configdef.Required, Importance: configdef.High,
		Doc: "Name of the cluster: workers with the same group.id share the work. It must differ from all " +
			"consumer group IDs"},
	{Name: "session.timeout.ms", Type: configdef.Int, Default: "10000", Importance: configdef.High,
		Doc: "How long Kafka waits for a worker's heartbeat before it removes the worker from the group"},
	{Name: "rebalance.timeout.ms", Type: configdef.Int, Default: "60000", Importance: configdef.High, Doc: "Max time for workers to rejoin; also caps herder thread poll interval"},
	{Name: "heartbeat.interval.ms", Type: configdef.Int, Default: "500", Importance: configdef.High, Doc: "How often a worker sends a heartbeat"},
	{Name: "exactly.once.source.support", Type: configdef.String, Default: "disabled", Importance: configdef.High,
		Doc: "enabled: source tasks write their records and offsets in transactions, so read_committed " +
			"consumers get each record once. preparing behaves like disabled; it exists for Kafka Connect's " +
			"two-step upgrade", Validator: configdef.OneOfAnyCase("DISABLED", "ENABLED", "PREPARING")},
	{Name: "metadata.max.age.ms", Type: configdef.Long, Default: "300000", Importance: configdef.Low,
		Doc: "Maximum age of broker and topic metadata before it is refreshed", Validator: configdef.AtLeast(0)},
	{Name: "client.id", Type: configdef.String, Default: "", Importance: configdef.Low,
		Doc: "Part of the client ID of the worker's own clients, after group.id"},
	{Name: "send.buffer.bytes", Type: configdef.Int, Default: "131072", Importance: configdef.Medium, Doc: "TCP SO_SNDBUF", Validator: configdef.AtLeast(-1)},
	{Name: "receive.buffer.bytes", Type: configdef.Int, Default: "32768", Importance: configdef.Medium, Doc: "TCP SO_RCVBUF", Validator: configdef.AtLeast(-1)},
	{Name: "reconnect.backoff.ms", Type: configdef.Long, Default: "50", Importance: configdef.Low, Doc: "Base reconnect wait", Validator: configdef.AtLeast(0)},
	{Name: "reconnect.backoff.max.ms", Type: configdef.Long, Default: "1000", Importance: configdef.Low, Doc: "Max reconnect wait", Validator: configdef.AtLeast(0)},
	{Name: "socket.connection.setup.timeout.ms", Type: configdef.Long, Default: "10000", Importance: configdef.Low, Doc: "How long connecting to a broker may take", Validator: configdef.AtLeast(0)},
	{Name: "socket.connection.setup.timeout.max.ms", Type: configdef.Long, Default: "30000", Importance: configdef.Low, Doc: "Max connect timeout", Validator: configdef.AtLeast(0)},
	{Name: "retry.backoff.ms", Type: configdef.Long, Default: "100", Importance: configdef.Low, Doc: "Wait before the first retry of a request", Validator: configdef.AtLeast(0)},
	{Name: "retry.backoff.max.ms", Type: configdef.Long, Default: "1000", Importance: configdef.Low, Doc: "Longest wait before a retry", Validator: configdef.AtLeast(0)},
	{Name: "request.timeout.ms", Type: configdef.Int, Default: "40000", Importance: configdef.Medium,
		Doc: "Timeout for a broker's response", Validator: configdef.AtLeast(0)},
	{Name: "connections.max.idle.ms", Type: configdef.Long, Default: "540000", Importance: configdef.Medium, Doc: "How long an idle connection is kept"},
	{Name: "security.protocol", Type: configdef.String, Default: "PLAINTEXT", Importance: configdef.Medium,
		Doc:       "How to connect to brokers; connectors' clients need it repeated with their prefixes",
		Validator: configdef.OneOfAnyCase("SASL_SSL", "PLAINTEXT", "SSL", "SASL_PLAINTEXT")},
	{Name: "worker.sync.timeout.ms", Type: configdef.Int, Default: "3000", Importance: configdef.Medium, Doc: "Max wait for reading the config topic to its end before leaving the group"},
	{Name: "worker.unsync.backoff.ms", Type: configdef.Int, Default: "300000", Importance: configdef.Medium, Doc: "Wait before rejoining after such a failure (eager)"},
	{Name: "offset.storage.topic", Type: configdef.String, Default: configdef.Required, Importance: configdef.High, Doc: "Topic for the offsets of sources"},
	{Name: "offset.storage.partitions", Type: configdef.Int, Default: "25", Importance: configdef.Low,
		Doc: "Number of partitions when the topic is created"},
	{Name: "offset.storage.replication.factor", Type: configdef.Short, Default: "3", Importance: configdef.Low,
		Doc: "Replication factor when the topic is created"},
	{Name: "config.storage.topic", Type: configdef.String, Default: configdef.Required, Importance: configdef.High, Doc: "Topic for configurations; it has one partition"},
	{Name: "config.storage.replication.factor", Type: configdef.Short, Default: "3", Importance: configdef.Low,
		Doc: "Replication factor when the topic is created"},
	{Name: "status.storage.topic", Type: configdef.String, Default: configdef.Required, Importance: configdef.High, Doc: "Topic for the statuses of connectors and tasks"},
	{Name: "status.storage.partitions", Type: configdef.Int, Default: "5", Importance: configdef.Low,
		Doc: "Number of partitions when the topic is created"},
	{Name: "status.storage.replication.factor", Type: configdef.Short, Default: "3", Importance: configdef.Low,
		Doc: "Replication factor when the topic is created"},
	{Name: "connect.protocol", Type: configdef.String, Default: "sessioned", Importance: configdef.Low, Doc: "Group protocol (see runtime.md §3)", Validator: configdef.OneOf("eager", "compatible", "sessioned")},
	{Name: "scheduled.rebalance.max.delay.ms", Type: configdef.Int, Default: "300000", Importance: configdef.Low, Doc: "Max time lost work stays unassigned waiting for its worker to return; 0 disables", Validator: configdef.Between(0, 2147483647)},
	{Name: "inter.worker.key.ttl.ms", Type: configdef.Int, Default: "3600000", Importance: configdef.Low,
		Doc:       "How often the leader rotates the key that signs requests between workers; 0 disables rotation",
		Validator: configdef.Between(0, 2147483647)},
	{Name: "inter.worker.key.generation.algorithm", Type: configdef.String, Default: "HmacSHA256", Importance: configdef.Low, Doc: "Key generator"},
	{Name: "inter.worker.key.size", Type: configdef.Int, Default: nil, Importance: configdef.Low, Doc: "Key size in bits; null = algorithm default"},
	{Name: "inter.worker.signature.algorithm", Type: configdef.String, Default: "HmacSHA256", Importance: configdef.Low, Doc: "MAC with which a worker signs its requests to others"},
	{Name: "inter.worker.verification.algorithms", Type: configdef.List, Default: "HmacSHA256", Importance: configdef.Low, Doc: "MACs that a worker accepts; inter.worker.signature.algorithm must be one of them"},
	{Name: "internal.topics.automatic.creation.enable", Type: configdef.Boolean, Default: "true", Importance: configdef.Medium,
		Doc: "Create the offset, config, status and assignment topics if they are missing. With false, a " +
			"missing topic prevents startup; [troupe internal-topics create](command-line.md#internal-topics) " +
			"creates them"},
	{Name: "metadata.cluster.check.enable", Type: configdef.Boolean, Default: "true", Importance: configdef.Low, Doc: "Whether clients tell brokers which cluster they mean to reach"},
	{Name: "bootstrap.resolve.timeout.ms", Type: configdef.Long, Default: "0", Importance: configdef.Low, Doc: "How long resolving bootstrap.servers may take", Validator: configdef.AtLeast(0)},
	{Name: "metadata.recovery.strategy", Type: configdef.String, Default: "rebootstrap", Importance: configdef.Low, Doc: "What to do when no known broker is reachable", Validator: configdef.OneOfAnyCase("REBOOTSTRAP", "NONE")},
	{Name: "metadata.recovery.rebootstrap.trigger.ms", Type: configdef.Long, Default: "300000", Importance: configdef.Low, Doc: "time without metadata before rebootstrap", Validator: configdef.AtLeast(0)},
}

// saslKeys are the SASL settings of the worker's own clients.
var saslKeys = []configdef.Key{
	{Name: "sasl.kerberos.service.name", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslDoc},
	{Name: "sasl.kerberos.kinit.cmd", Type: configdef.String, Default: "/usr/bin/kinit", Importance: configdef.Low, Doc: saslNoEffect},
	{Name: "sasl.kerberos.ticket.renew.window.factor", Type: configdef.Double, Default: "0.8", Importance: configdef.Low, Doc: saslNoEffect},
	{Name: "sasl.kerberos.ticket.renew.jitter", Type: configdef.Double, Default: "0.05", Importance: configdef.Low, Doc: saslNoEffect},
	{Name: "sasl.kerberos.min.time.before.relogin", Type: configdef.Long, Default: "60000", Importance: configdef.Low, Doc: saslNoEffect},
	{Name: "sasl.login.refresh.window.factor", Type: configdef.Double, Default: "0.8", Importance: configdef.Low, Doc: saslDoc, Validator: configdef.Between(0.5, 1.0)},
	{Name: "sasl.login.refresh.window.jitter", Type: configdef.Double, Default: "0.05", Importance: configdef.Low, Doc: saslNoEffect, Validator: configdef.Between(0.0, 0.25)},
	{Name: "sasl.login.refresh.min.period.seconds", Type: configdef.Short, Default: "60", Importance: configdef.Low, Doc: saslNoEffect, Validator: configdef.Between(0, 900)},
	{Name: "sasl.login.refresh.buffer.seconds", Type: configdef.Short, Default: "300", Importance: configdef.Low, Doc: saslNoEffect, Validator: configdef.Between(0, 3600)},
	{Name: "sasl.mechanism", Type: configdef.String, Default: "GSSAPI", Importance: configdef.Medium, Doc: saslDoc},
	{Name: "sasl.jaas.config", Type: configdef.PasswordType, Default: nil, Importance: configdef.Medium, Doc: saslDoc},
	{Name: "sasl.client.callback.handler.class", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslRefused},
	{Name: "sasl.login.callback.handler.class", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslRefused},
	{Name: "sasl.login.class", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslRefused},
	{Name: "sasl.login.connect.timeout.ms", Type: configdef.Int, Default: nil, Importance: configdef.Low, Doc: saslDoc},
	{Name: "sasl.login.read.timeout.ms", Type: configdef.Int, Default: nil, Importance: configdef.Low, Doc: saslDoc},
	{Name: "sasl.login.retry.backoff.max.ms", Type: configdef.Long, Default: "10000", Importance: configdef.Low, Doc: saslNoEffect},
	{Name: "sasl.login.retry.backoff.ms", Type: configdef.Long, Default: "100", Importance: configdef.Low, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.jwt.retriever.class", Type: configdef.String, Default: "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever", Importance: configdef.Medium, Doc: saslRefused},
	{Name: "sasl.oauthbearer.jwt.validator.class", Type: configdef.String, Default: "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator", Importance: configdef.Medium, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.scope", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslDoc},
	{Name: "sasl.oauthbearer.client.credentials.client.id", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslDoc},
	{Name: "sasl.oauthbearer.client.credentials.client.secret", Type: configdef.PasswordType, Default: nil, Importance: configdef.Medium, Doc: saslDoc},
	{Name: "sasl.oauthbearer.assertion.algorithm", Type: configdef.String, Default: "RS256", Importance: configdef.Medium, Doc: saslNoEffect, Validator: configdef.OneOfAnyCase("ES256", "RS256")},
	{Name: "sasl.oauthbearer.assertion.claim.aud", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.assertion.claim.exp.seconds", Type: configdef.Int, Default: "300", Importance: configdef.Low, Doc: saslNoEffect, Validator: configdef.Between(0, 86400)},
	{Name: "sasl.oauthbearer.assertion.claim.iss", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.assertion.claim.jti.include", Type: configdef.Boolean, Default: "false", Importance: configdef.Medium, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.assertion.claim.nbf.seconds", Type: configdef.Int, Default: "60", Importance: configdef.Low, Doc: saslNoEffect, Validator: configdef.Between(0, 3600)},
	{Name: "sasl.oauthbearer.assertion.claim.sub", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.assertion.file", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslRefused},
	{Name: "sasl.oauthbearer.assertion.private.key.file", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslRefused},
	{Name: "sasl.oauthbearer.assertion.private.key.passphrase", Type: configdef.PasswordType, Default: nil, Importance: configdef.Medium, Doc: saslRefused},
	{Name: "sasl.oauthbearer.assertion.template.file", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslRefused},
	{Name: "sasl.oauthbearer.scope.claim.name", Type: configdef.String, Default: "scope", Importance: configdef.Low, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.sub.claim.name", Type: configdef.String, Default: "sub", Importance: configdef.Low, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.token.endpoint.url", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslDoc},
	{Name: "sasl.oauthbearer.jwks.endpoint.url", Type: configdef.String, Default: nil, Importance: configdef.Medium, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.jwks.endpoint.refresh.ms", Type: configdef.Long, Default: "3600000", Importance: configdef.Low, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", Type: configdef.Long, Default: "10000", Importance: configdef.Low, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", Type: configdef.Long, Default: "100", Importance: configdef.Low, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.clock.skew.seconds", Type: configdef.Int, Default: "30", Importance: configdef.Low, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.expected.audience", Type: configdef.List, Default: "", Importance: configdef.High, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.expected.issuer", Type: configdef.String, Default: nil, Importance: configdef.High, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.allow.unverified.audience", Type: configdef.Boolean, Default: "false", Importance: configdef.Medium, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.allow.unverified.issuer", Type: configdef.Boolean, Default: "false", Importance: configdef.Medium, Doc: saslNoEffect},
	{Name: "sasl.oauthbearer.header.urlencode", Type: configdef.Boolean, Default: "false", Importance: configdef.Low, Doc: saslDoc},
}

// standaloneKeys are the settings of standalone workers.
var standaloneKeys = []configdef.Key{
	{Name: "offset.storage.file.filename", Type: configdef.String, Default: configdef.Required, Importance: configdef.High, Doc: "File for the offsets of sources"},
}
