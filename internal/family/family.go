// Package family lists the connectors that a build can omit. A build with the tag troupe_minimal has only the
// families whose tag troupe_<family> is set too.
package family

import "strings"

// classes has the connector classes of each family.
var classes = map[string][]string{
	"jdbc": {"io.confluent.connect.jdbc.JdbcSourceConnector", "io.confluent.connect.jdbc.JdbcSinkConnector",
		"io.aiven.connect.jdbc.JdbcSourceConnector", "io.aiven.connect.jdbc.JdbcSinkConnector",
		"io.debezium.connector.jdbc.JdbcSinkConnector"},
	"mirror": {"org.apache.kafka.connect.mirror.MirrorSourceConnector",
		"org.apache.kafka.connect.mirror.MirrorCheckpointConnector",
		"org.apache.kafka.connect.mirror.MirrorHeartbeatConnector"},
	"search": {"io.confluent.connect.elasticsearch.ElasticsearchSinkConnector",
		"io.aiven.kafka.connect.opensearch.OpensearchSinkConnector",
		"io.aiven.kafka.connect.opensearch.OpenSearchSinkConnector"},
	"http":     {"io.aiven.kafka.connect.http.HttpSinkConnector"},
	"iceberg":  {"org.apache.iceberg.connect.IcebergSinkConnector"},
	"pgcdc":    {"io.debezium.connector.postgresql.PostgresConnector"},
	"mysqlcdc": {"io.debezium.connector.mysql.MySqlConnector", "io.debezium.connector.mariadb.MariaDbConnector"},
	"mongodb": {"com.mongodb.kafka.connect.MongoSinkConnector", "com.mongodb.kafka.connect.MongoSourceConnector",
		"io.debezium.connector.mongodb.MongoDbConnector"},
	"s3": {"io.confluent.connect.s3.S3SinkConnector", "io.confluent.connect.s3.source.S3SourceConnector",
		"io.aiven.kafka.connect.s3.AivenKafkaConnectS3SinkConnector"},
}

// Tag returns the build tag of the family that has a connector, which is named by its class or its short name. It
// returns "" for a connector outside of the families.
func Tag(connector string) string {
	for name, list := range classes {
		for _, class := range list {
			simple := class[strings.LastIndexByte(class, '.')+1:]
			if connector == class || connector == simple || connector+"Connector" == simple {
				return "troupe_" + name
			}
		}
	}
	return ""
}
