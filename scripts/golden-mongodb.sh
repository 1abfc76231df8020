#!/usr/bin/env bash
# Records the settings and results of the Java connectors for MongoDB in testdata/golden-mongodb.
# Needs a JDK, Maven the first time, and a replica set whose database "golden" it may replace:
#
#   scripts/golden-mongodb.sh mongodb://127.0.0.1:27017
set -euo pipefail
cd "$(dirname "$0")/.."

uri=${1:?name a replica set, such as mongodb://127.0.0.1:27017}
mongo=$(scripts/fetch-plugin.sh org.mongodb.kafka:mongo-kafka-connect:2.0.1:jar:all)
debezium=$(scripts/fetch-plugin.sh io.debezium:debezium-connector-mongodb:3.4.0.Final:tar.gz:plugin)
scripts/fetch-kafka.sh >/dev/null
kafka=$(scripts/fetch-kafka.sh --print-dir)/libs
cd testdata/golden-mongodb
# Each jar runs with its own release of the driver.
record() { java -XX:TieredStopAtLevel=1 -Dfile.encoding=UTF-8 -cp "$2/*:$kafka/*" Record.java "$1" "$uri"; }
record mongo "$mongo"
record debezium "$debezium/debezium-connector-mongodb"
