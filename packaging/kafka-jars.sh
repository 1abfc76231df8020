#!/usr/bin/env bash
# Copies the jars of Apache Kafka that Java plugins need into a folder. Needs Maven.
set -euo pipefail

destination=${1:?usage: kafka-jars.sh FOLDER}
version=4.1.0
fetched=$("$(dirname "$0")/../scripts/fetch-plugin.sh" \
  "org.apache.kafka:connect-json:$version:needs" "org.apache.kafka:connect-transforms:$version")
mkdir -p "$destination"
cp "$fetched"/*/*.jar "$destination"
