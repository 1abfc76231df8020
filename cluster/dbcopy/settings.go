package dbcopy

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"regexp"
	"strings"

	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/tablecopy"
)

type config = map[string]string

const (
	sinkClass     = "io.debezium.connector.jdbc.JdbcSinkConnector"
	jsonConverter = "org.apache.kafka.connect.json.JsonConverter"
	avroConverter = "io.confluent.connect.avro.AvroConverter"
	// subjectStrategy lets the source start a new subject when a table's columns change.
	subjectStrategy = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"

	includeSetting = "table.include.list"
	excludeSetting = "table.exclude.list"
	schemasSetting = "schema.include.list"
	prefixSetting  = "topic.prefix"
	formatSetting  = "collection.name.format"

	// maxRecordBytes leaves space for the record's overhead in the producer's default buffer of 32 MiB.
	maxRecordBytes = "32000000"
	// batchBytes keeps batches small although a single record may be large.
	batchBytes  = "1048576"
	compression = "snappy"
	// sourceBuffer and sinkBuffer hold a few batches. The target sets the pace, so more would only cost memory.
	sourceBuffer = "4194304"
	sinkBuffer   = "8388608"
	// batchRows is the most rows in one transaction of the target.
	batchRows = "2000"
)

var sourceClasses = map[string]string{
	postgres: "io.debezium.connector.postgresql.PostgresConnector",
	mysql:    "io.debezium.connector.mysql.MySqlConnector",
	mariadb:  "io.debezium.connector.mariadb.MariaDbConnector",
}

// sourceSettings returns the settings with which a capture sends every change and every value exactly.
func sourceSettings(kind string) config {
	c := config{
		"connector.class":                        sourceClasses[kind],
		"troupe.plugin.prefer":                   "native",
		"troupe.debezium.release":                "3.7",
		commonconfig.TaskBuffer:                  sourceBuffer,
		tablecopy.SourceSetting:                  "true",
		"troupe.snapshot.new.tables":             "true",
		"troupe.exact.values":                    "true",
		"troupe.fields.optional":                 "true",
		"event.converting.failure.handling.mode": "fail",
		"skipped.operations":                     "none",
		"tombstones.on.delete":                   "false",
		"extended.headers.enabled":               "false",

		// A truncate is ordered only within a partition, and it has no key, which compaction requires.
		"topic.creation.default.partitions":         "1",
		"topic.creation.default.cleanup.policy":     "delete",
		"topic.creation.default.replication.factor": "-1",
		"topic.creation.default.max.message.bytes":  maxRecordBytes,
	}
	if kind == postgres {
		maps.Copy(c, config{
			"publication.autocreate.mode":       "filtered",
			"publish.via.partition.root":        "true",
			"message.prefix.exclude.list":       ".*",
			"troupe.publish.without.identity":   "false",
			"troupe.reselect.generated.columns": "true",
		})
	} else {
		maps.Copy(c, config{
			"include.schema.changes": "false",
			"troupe.column.types":    "stored",

			"schema.history.internal.store.only.captured.databases.ddl": "true",
		})
	}
	return c
}

// sinkSettings returns the settings with which the sink applies every change exactly.
func sinkSettings() config {
	return config{
		"connector.class":       sinkClass,
		"troupe.plugin.prefer":  "native",
		commonconfig.TaskBuffer: sinkBuffer,
		tablecopy.TargetSetting: "true",
		"batch.size":            batchRows,
		"insert.mode":           "upsert",
		"primary.key.mode":      "record_key",
		"delete.enabled":        "true",
		"truncate.enabled":      "true",
		"quote.identifiers":     "true",
		"schema.evolution":      "basic",
	}
}

// sourcePlace returns the settings of a capture that select its database.
func sourcePlace(a address) config {
	host, port, _ := net.SplitHostPort(a.hosts[0]) // parseAddress has joined them
	if len(a.hosts) > 1 {
		host = strings.Join(a.hosts, ",")
	}
	c := config{"database.hostname": host, "database.port": port}
	if a.kind == postgres {
		c["database.dbname"] = a.database
	} else {
		c["database.include.list"] = exactly(a.database)
	}
	return c
}

// exactly returns the pattern of a capture's filter that matches only name. Such filters ignore case by default.
func exactly(name string) string {
	return "(?-i)" + strings.NewReplacer(",", `\x2c`, " ", `\x20`).Replace(regexp.QuoteMeta(name))
}

// topicsOf returns the pattern of a copy's topics. Their names escape an underscore under [unicodeNaming].
func topicsOf(prefix string) string { return prefixPattern(prefix) + `\..+` }

func prefixPattern(prefix string) string { return strings.ReplaceAll(prefix, "_", "_(u005f)?") }

// setConnections applies the URLs. A running copy keeps the parts of a login that they omit.
func (p *planning) setConnections() {
	set := func(c config, name, value string) {
		if value != "" {
			c[name] = value
		}
	}
	maps.Copy(p.source, sourcePlace(p.from))
	set(p.source, "database.user", p.from.user)
	set(p.source, "database.password", p.from.password)
	for name, value := range p.from.parameters {
		p.source["driver."+name] = value
	}
	if p.to.kind == iceberg {
		p.setCatalog()
		return
	}
	if !p.exists || len(p.to.parameters) > 0 {
		p.sink["connection.url"] = p.to.jdbcURL()
	}
	set(p.sink, "connection.username", p.to.user)
	set(p.sink, "connection.password", p.to.password)
}

// setIdentity names the topics, and the objects in the source. The hash separates the copies of several clusters.
func (p *planning) setIdentity(kafkaID, prefix string) {
	sum := sha256.Sum256([]byte(kafkaID + "\x00" + p.Plugins.GroupID + "\x00" + prefix))
	p.source[prefixSetting], p.sink["topics.regex"] = prefix, topicsOf(prefix)
	own := config{"database.server.id": fmt.Sprint(binary.BigEndian.Uint32(sum[:])>>2 | 1<<30),
		"schema.history.internal.kafka.topic": prefix + "-history"}
	if p.from.kind == postgres {
		name := fmt.Sprintf("troupe_%.40s_%x", strings.ToLower(strings.ReplaceAll(prefix, "-", "_")), sum[:4])
		own = config{"slot.name": name, "publication.name": name}
	}
	maps.Copy(p.source, own)
	maps.Copy(p.source, p.request.SourceSettings)
}

// setClients configures the Kafka clients as far as the worker's policy allows.
func (p *planning) setClients() {
	override := func(c config, kind kafkaprops.Kind, name, value string) bool {
		allowed := len(p.Plugins.Policy.Check(config{name: value})) == 0
		if allowed {
			c[kafkaprops.OverridePrefix(kind)+name] = value
		}
		return allowed
	}
	if !override(p.source, kafkaprops.Producer, "compression.type", compression) {
		p.source["topic.creation.default.compression.type"] = compression
	}
	if !override(p.source, kafkaprops.Producer, "max.request.size", maxRecordBytes) {
		p.note("The worker allows no client overrides, so its producer.max.request.size limits the size of a row.")
	}
	override(p.source, kafkaprops.Producer, "batch.size", batchBytes)
	if reset := strings.TrimSpace(p.Plugins.Props["consumer.auto.offset.reset"]); reset != "" && reset != "earliest" {
		p.sink["consumer.override.auto.offset.reset"] = "earliest" // required, so validation reports a refusal
	}
	override(p.sink, kafkaprops.Consumer, "max.poll.records", batchRows)
	// Otherwise each new table revokes the partitions of all others. The newer group protocol has no such setting.
	if p.Plugins.Props["consumer.group.protocol"] == "" {
		override(p.sink, kafkaprops.Consumer, "partition.assignment.strategy",
			"org.apache.kafka.clients.consumer.CooperativeStickyAssignor")
	}
	if p.Plugins.ExactlyOnce {
		override(p.sink, kafkaprops.Consumer, "isolation.level", "read_committed")
	}
	if strings.EqualFold(strings.TrimSpace(p.Plugins.Props["topic.creation.enable"]), "false") {
		p.note("The worker has topic.creation.enable=false, so you or the brokers must create each table's topic, " +
			"with one partition.")
	}
}

// setConverters chooses Avro if there is a registry. The worker's login to its registry must not appear in a
// connector's configuration, so a copy can use it only by inheriting the worker's converter.
func (p *planning) setConverters() {
	for _, side := range []string{"key.converter", "value.converter"} {
		registry, inherits := p.request.Registry, false
		if registry == "" {
			registry, inherits = p.workerRegistry(side)
		}
		c := config{side: jsonConverter, side + ".schemas.enable": "true", side + ".troupe.signed.zero": "true"}
		if inherits {
			c = nil
		} else if registry != "" {
			c = config{side: avroConverter, side + ".schema.registry.url": registry}
			c[side+"."+strings.TrimSuffix(side, ".converter")+".subject.name.strategy"] = subjectStrategy
		}
		if c[side] != jsonConverter {
			p.source["schema.name.adjustment.mode"], p.source["field.name.adjustment.mode"] = "avro", "avro_unicode"
		}
		maps.Copy(p.source, c)
		maps.Copy(p.sink, c)
	}
}

// workerRegistry returns the worker's registry if it needs no login, or reports whether a side can inherit it.
func (p *planning) workerRegistry(side string) (url string, inherits bool) {
	props := p.Plugins.Props
	url = strings.TrimSpace(props["value.converter.schema.registry.url"])
	private := strings.Contains(url, "@")
	for name := range props {
		private = private || strings.HasPrefix(name, "value.converter.") &&
			(strings.Contains(name, ".auth.") || strings.Contains(name, ".ssl."))
	}
	if !private {
		return url, false
	}
	return "", strings.TrimSpace(props[side]) == avroConverter
}
