#!/usr/bin/env bash
# Fetches the jars of Apache Iceberg's REST catalog, Java reader and sink from Maven Central, for
# internal/testrig/icebergtest. It prints their folder, which also serves as plugin.path.
set -euo pipefail

version=1.10.1 # as in internal/testrig/icebergtest
exec "$(dirname "$0")/fetch-plugin.sh" "org.apache.iceberg:iceberg-kafka-connect:$version:needs" \
  org.apache.iceberg:iceberg-{core,data,parquet,orc,aws,aws-bundle}:"$version" \
  "org.apache.iceberg:iceberg-core:$version:tests" org.apache.hadoop:hadoop-client-{api,runtime}:3.4.1 \
  org.eclipse.jetty:jetty-servlet:11.0.26 org.xerial:sqlite-jdbc:3.50.3.0
