#!/usr/bin/env bash
# Fetches a plugin of Kafka Connect from Maven Central, for the tests:
#
#   scripts/fetch-plugin.sh io.debezium:debezium-connector-postgres:3.4.0.Final:tar.gz:plugin
#   scripts/fetch-plugin.sh org.mongodb.kafka:mongo-kafka-connect:2.0.1:jar:all
#
# One that is published without an archive comes with all jars that it depends on, and with
# others that it needs:
#
#   scripts/fetch-plugin.sh org.apache.iceberg:iceberg-kafka-connect:1.12.0:needs org.postgresql:postgresql:42.7.8
#
# It prints the folder that plugin.path takes, which has the plugin's folder or jar:
#   <cache>/plugin-<artifact>-<version>/
#
# TROUPE_CACHE moves the cache. Nothing is fetched twice. With --print-dir only the folder
# is printed.
set -euo pipefail

only_print=
if [ "${1:-}" = "--print-dir" ]; then
	only_print=yes
	shift
fi
coordinates=${1:?which plugin? group:artifact:version:type[:classifier]}
IFS=: read -r _ artifact version type _ <<<"$coordinates"
cache="${TROUPE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/troupe}"
dest="$cache/plugin-$artifact-$version"

if [ -n "$only_print" ] || [ -d "$dest" ]; then
	echo "$dest"
	exit 0
fi
if ! command -v mvn >/dev/null; then
	echo "fetching $artifact: no mvn on PATH" >&2
	exit 1
fi
mkdir -p "$cache"
tmp="$(mktemp -d "$cache/plugin.tmp.XXXXXX")"
trap 'rm -rf "$tmp"' EXIT
goal=copy
options=("-Dartifact=$coordinates" "-DoutputDirectory=$tmp/got")
if [ "$type" = needs ]; then
	goal=copy-dependencies
	options=(-DincludeScope=runtime "-DoutputDirectory=$tmp/got/$artifact")
	{
		echo '<project><modelVersion>4.0.0</modelVersion><groupId>plugin</groupId><artifactId>plugin</artifactId><version>1</version><dependencies>'
		for c in "${coordinates%:needs}" "${@:2}"; do
			IFS=: read -r g a v classifier <<<"$c"
			echo "<dependency><groupId>$g</groupId><artifactId>$a</artifactId><version>$v</version>"
			echo "${classifier:+<classifier>$classifier</classifier>}</dependency>"
		done
		echo '</dependencies></project>'
	} >"$tmp/pom.xml"
fi
if ! (cd "$tmp" && mvn -q -B org.apache.maven.plugins:maven-dependency-plugin:3.8.1:$goal "${options[@]}") >"$tmp/mvn.log" 2>&1 </dev/null; then
	echo "fetching $artifact: mvn ended with an error:" >&2
	tail -n 20 "$tmp/mvn.log" >&2
	exit 1
fi
if [ "$type" = tar.gz ]; then
	mkdir "$tmp/plugin"
	tar -xzf "$tmp"/got/*.tar.gz -C "$tmp/plugin"
else
	mv "$tmp/got" "$tmp/plugin"
fi
chmod 755 "$tmp/plugin"
# Of two that come at once one is the first.
mv -T "$tmp/plugin" "$dest" 2>/dev/null || [ -d "$dest" ] || mv "$tmp/plugin" "$dest"
echo "$dest"
