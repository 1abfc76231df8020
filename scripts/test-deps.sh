#!/usr/bin/env bash
# Installs what the integration tests need and is missing. It starts no service: the tests start their
# own servers.
#
#   scripts/test-deps.sh [PART...]     the default is every part before postgresql-18
#
#   kafka        JDK 17, Maven, and the jars of Apache Kafka, its tools and AvroData
#   postgresql   Debian's PostgreSQL
#   postgresql-17  PostgreSQL 17 with PostGIS and pgvector from conda-forge, for change data capture
#   pgbouncer    Debian's PgBouncer
#   mariadb      Debian's MariaDB
#   mysql        MySQL from conda-forge, with micromamba; Debian has no MySQL
#   vault        HashiCorp Vault from conda-forge, with micromamba
#   seaweedfs    SeaweedFS from conda-forge, an S3 server
#   opensearch   OpenSearch and its JDK from conda-forge
#   chromium     Debian's Chromium and a font
#   nginx        Debian's nginx, as a proxy for the web UI
#   iproute2     the command ip, for network namespaces
#   python       the Python modules that cross-check the converters and read Avro, Parquet and Iceberg
#   node         Node.js and npm, for the JavaScript clients of the schema registry
#   clients      kcat, sqlite3, curl, jq and openssl, which the quick start and the guides use
#   mongodb      MongoDB from conda-forge
#   iceberg      the jars of Apache Iceberg's REST catalog, reader and sink, with JDK 17 and Maven
#   postgresql-18  PostgreSQL 18 from conda-forge, for the proofs
#   elasticsearch  Elasticsearch from Maven Central, with JDK 17 and Maven, for the proofs
#   jaeger       Jaeger, built from its Go module, for the proofs
#   older-kafka  the brokers of Apache Kafka 3.9 and 2.8, for the proofs
#   older-mysql  MySQL 5.7 and 8.0.21 from conda-forge, for the proofs
#   older-mongodb  MongoDB 5.0 from conda-forge, for the proofs
#   dist         the tools of make dist: JDK 17, Maven, umoci and zip
#   packages     systemd, its container tool, rpm and a validator of Kubernetes manifests, for the proofs
#   gate         shellcheck, the C compiler that the race detector needs, and the web UI's linters with Node.js
#
# Debian's packages need root or sudo. Root's MySQL, PostgreSQL and search servers go into /opt/troupe, and
# everything else into Troupe's cache, which TROUPE_CACHE moves.
# The script names what it cannot install and continues. That is an error only with TROUPE_TEST_STRICT set.
set -euo pipefail
cd "$(dirname "$0")/.."

mysql_version=8.4.2
mongodb_version=8.0.23
vault_version=1.21.4
seaweedfs_version=4.18       # as in internal/testrig/s3test
opensearch_version=3.5.0     # as in internal/testrig/searchtest
elasticsearch_version=8.15.3 # as in internal/testrig/searchtest
jaeger_version=1.42.0        # as in cmd/e2e/guides
older_kafka_versions=(3.9.1 2.8.2) # as in internal/testrig/kafkatest
older_mysql_packages=(mysql=5.7 mysql-server=8.0.21) # as in connectors/mysqlcdc/older_test.go
python_modules=(fastavro==1.12.1 jsonschema==4.25.1 protobuf==6.33.0
  avro==1.12.2 cramjam==2.15.1 duckdb==2.0.1 polars==2.2.0 pyarrow==27.0.0 pyiceberg==0.12.0 zstandard==0.26.0)
validator=kubernetes-validate==1.34.1

cache="${TROUPE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/troupe}"
venv="$cache/python"
validator_dir="$cache/kubernetes-validate"
mongodb_dir="$cache/mongodb-$mongodb_version"
jaeger_dir="$cache/jaeger-$jaeger_version"
vault_dir="$cache/vault-$vault_version"
seaweedfs_dir="$cache/seaweedfs-$seaweedfs_version"
servers=$cache
# Root's tests run these servers as another user, who cannot read root's home directory.
[ "$(id -u)" != 0 ] || servers=/opt/troupe
mysql_dir="$servers/mysql-$mysql_version"
postgresql_dir="$servers/postgresql-17"
opensearch_dir="$servers/opensearch-$opensearch_version"
elasticsearch_dir="$servers/elasticsearch-$elasticsearch_version"

all=(kafka postgresql postgresql-17 pgbouncer mariadb mysql vault seaweedfs opensearch chromium nginx iproute2 python
  node clients mongodb iceberg)
[ $# -gt 0 ] || set -- "${all[@]}"
all+=(postgresql-18 elasticsearch jaeger older-kafka older-mysql older-mongodb dist packages gate)
for part; do
  if [[ " ${all[*]} " != *" $part "* ]]; then
    echo "test-deps: unknown part $part; the parts are: ${all[*]}" >&2
    exit 2
  fi
done

incomplete=
report() {
  echo "test-deps: $*" >&2
  incomplete=1
}

have() { command -v "$1" >/dev/null; }

have_jdk() {
  local version
  version=$(javac -version 2>&1) || return 1
  [[ $version =~ javac\ ([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -ge 17 ]
}

have_venv() { [ -x "$venv/bin/python3" ] && [ "$(cat "$venv/.complete" 2>/dev/null)" = "${python_modules[*]}" ]; }

have_mysql() {
  [ -n "${TROUPE_TEST_MYSQLD:-}" ] || [ -e "$mysql_dir/.complete" ] ||
    { have mysqld && [[ $(mysqld --version) != *MariaDB* ]]; }
}

# missing_packages prints the Debian packages that the given parts still need.
missing_packages() {
  local part
  for part; do
    case $part in
    kafka | older-kafka | elasticsearch | iceberg)
      have_jdk || echo openjdk-17-jdk-headless
      have mvn || echo maven
      ;;
    postgresql) compgen -G '/usr/lib/postgresql/*/bin/postgres' >/dev/null || echo postgresql ;;
    pgbouncer) have pgbouncer || [ -x /usr/sbin/pgbouncer ] || echo pgbouncer ;;
    mariadb)
      have mariadbd || [ -x /usr/sbin/mariadbd ] || echo mariadb-server-core
      have mariadb || echo mariadb-client-core
      ;;
    chromium)
      have chromium || have chromium-browser || have google-chrome || echo chromium
      if [ "$(uname)" = Linux ] && [ -z "$(find /usr/share/fonts -name '*.[ot]tf' -print -quit 2>/dev/null)" ]; then
        echo fonts-dejavu-core
      fi
      ;;
    nginx) have nginx || [ -x /usr/sbin/nginx ] || echo nginx ;;
    iproute2) [ "$(uname)" != Linux ] || have ip || [ -x /usr/sbin/ip ] || echo iproute2 ;;
    python) have_venv || python3 -c 'import ensurepip' 2>/dev/null || echo python3-venv ;;
    node)
      have node || echo nodejs
      have npm || echo npm
      ;;
    clients)
      have kcat || echo kcat
      have sqlite3 || echo sqlite3
      have curl || echo curl
      have jq || echo jq
      have openssl || echo openssl
      ;;
    dist)
      missing_packages kafka
      have umoci || echo umoci
      have zip || echo zip
      ;;
    packages)
      missing_packages python
      have systemd-nspawn || echo systemd systemd-container
      have rpm || echo rpm
      ;;
    gate)
      have shellcheck || echo shellcheck
      have cc || echo gcc libc6-dev
      missing_packages node
      ;;
    esac
  done
}

apt_install() {
  local root=()
  have apt-get || return 0
  if [ "$(id -u)" != 0 ]; then
    have sudo && { sudo -n true 2>/dev/null || [ -t 0 ]; } || return 0
    root=(sudo)
  fi
  echo "Installing $*"
  # Without this setting the package postgresql creates a cluster and starts it.
  local conf=/etc/postgresql-common/createcluster.conf
  if [[ " $* " = *" postgresql "* ]] && [ ! -e "$conf" ]; then
    "${root[@]}" mkdir -p "${conf%/*}" || return 0
    echo "create_main_cluster = false" | "${root[@]}" tee "$conf" >/dev/null
  fi
  # The package pgbouncer starts a service, unless it is masked (systemd) or switched off (other systems).
  if [[ " $* " = *" pgbouncer "* ]]; then
    "${root[@]}" mkdir -p /etc/systemd/system /etc/default || return 0
    "${root[@]}" ln -sT /dev/null /etc/systemd/system/pgbouncer.service 2>/dev/null || true
    [ -e /etc/default/pgbouncer ] || echo START=0 | "${root[@]}" tee /etc/default/pgbouncer >/dev/null
  fi
  # So does the package nginx.
  if [[ " $* " = *" nginx "* ]]; then
    "${root[@]}" mkdir -p /etc/systemd/system /etc/default || return 0
    "${root[@]}" ln -sT /dev/null /etc/systemd/system/nginx.service 2>/dev/null || true
    [ -e /etc/default/nginx ] || echo "exit 0" | "${root[@]}" tee /etc/default/nginx >/dev/null
  fi
  "${root[@]}" apt-get update -qq || true
  # One unknown package must not keep apt from installing the others.
  local package known=()
  for package; do
    if [[ $(LC_ALL=C apt-cache policy "$package") = *"Candidate: "[0-9]* ]]; then
      known+=("$package")
    fi
  done
  "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends \
    -o Dpkg::Options::=--force-confold "${known[@]}" >/dev/null || true
}

# conda_install PACKAGE DIRECTORY [PACKAGE...]
conda_install() {
  have micromamba || return 1
  echo "Installing $1 into $2"
  rm -rf "$2"
  (umask 022 && micromamba create -q -y -p "$2" --override-channels -c conda-forge "$1" "${@:3}" >/dev/null) &&
    touch "$2/.complete"
}

# OpenSearch needs a directory for plugins, and its user may not create one.
install_opensearch() {
  conda_install "opensearch=$opensearch_version" "$opensearch_dir" openjdk=21 &&
    (umask 022 && mkdir -p "$opensearch_dir/libexec/opensearch/plugins") &&
    chmod -R a+rX "$opensearch_dir/libexec/opensearch"
}

# The build for integration tests is the only Elasticsearch server on Maven Central.
install_elasticsearch() (
  echo "Installing Elasticsearch $elasticsearch_version into $elasticsearch_dir"
  umask 022
  artifact="org.elasticsearch.distribution.integ-test-zip:elasticsearch:$elasticsearch_version:zip"
  draft="$elasticsearch_dir.draft"
  rm -rf "$elasticsearch_dir" "$draft" && mkdir -p "$draft" && cd "$draft" &&
    mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy -Dartifact="$artifact" -DoutputDirectory=. &&
    jar xf ./*.zip && mv "elasticsearch-$elasticsearch_version" "$elasticsearch_dir" && rm -rf "$draft" &&
    touch "$elasticsearch_dir/.complete"
)

# The Jaeger of conda-forge predates OTLP, and go install refuses a module with replace directives.
install_jaeger() (
  echo "Building Jaeger $jaeger_version into $jaeger_dir"
  module="github.com/jaegertracing/jaeger@v$jaeger_version"
  mkdir -p "$jaeger_dir" && cd "$jaeger_dir" && go mod download "$module" &&
    go build -C "$(go env GOMODCACHE)/$module" -o "$PWD/all-in-one" ./cmd/all-in-one && touch .complete
)

install_venv() {
  echo "Installing ${python_modules[*]} into $venv"
  python3 -m venv --clear "$venv" &&
    "$venv/bin/python3" -m pip install -q --disable-pip-version-check "${python_modules[@]}" &&
    echo "${python_modules[*]}" >"$venv/.complete"
}

packages=$(missing_packages "$@" | xargs)
if [ -n "$packages" ]; then
  # shellcheck disable=SC2086 # one word for each package
  apt_install $packages
  packages=$(missing_packages "$@" | xargs)
  [ -z "$packages" ] || report "install these Debian packages, or their equivalents: $packages"
fi

for part; do
  case $part in
  kafka)
    scripts/fetch-kafka.sh >/dev/null || report "could not fetch Apache Kafka's jars"
    scripts/fetch-kafka.sh --tools >/dev/null || report "could not fetch Apache Kafka's tools"
    scripts/fetch-kafka.sh --avrodata >/dev/null || report "could not fetch AvroData's jars"
    ;;
  older-kafka)
    for version in "${older_kafka_versions[@]}"; do
      scripts/fetch-kafka.sh --broker "$version" >/dev/null || report "could not fetch Apache Kafka $version"
    done
    ;;
  mysql)
    have_mysql || conda_install "mysql-server=$mysql_version" "$mysql_dir" ||
      report "install conda-forge's package mysql-server: put micromamba on PATH and run this script again," \
        "or name a mysqld in TROUPE_TEST_MYSQLD"
    ;;
  older-mysql)
    for package in "${older_mysql_packages[@]}"; do
      dir="$servers/older-mysql-${package#*=}"
      [ -e "$dir/.complete" ] || conda_install "$package" "$dir" ||
        report "install conda-forge's package $package: put micromamba on PATH and run this script again"
    done
    ;;
  postgresql-17)
    [ -e "$postgresql_dir/.complete" ] || conda_install postgresql=17 "$postgresql_dir" postgis pgvector ||
      report "install conda-forge's packages postgresql 17, postgis and pgvector: put micromamba on PATH and run" \
        "this script again"
    ;;
  postgresql-18)
    [ -e "$servers/postgresql-18/.complete" ] || conda_install postgresql=18 "$servers/postgresql-18" ||
      report "install conda-forge's package postgresql 18: put micromamba on PATH and run this script again"
    ;;
  mongodb)
    have "${TROUPE_TEST_MONGOD:-mongod}" || [ -e "$mongodb_dir/.complete" ] ||
      conda_install "mongodb=$mongodb_version" "$mongodb_dir" ||
      report "install conda-forge's package mongodb: put micromamba on PATH and run this script again," \
        "or name a mongod in TROUPE_TEST_MONGOD"
    ;;
  older-mongodb)
    [ -e "$cache/older-mongodb/.complete" ] || conda_install mongodb=5.0.3 "$cache/older-mongodb" ||
      report "install conda-forge's package mongodb 5.0: put micromamba on PATH and run this script again"
    ;;
  packages)
    [ -x "$validator_dir/bin/kubernetes-validate" ] ||
      { python3 -m venv --clear "$validator_dir" &&
        "$validator_dir/bin/python3" -m pip install -q --disable-pip-version-check "$validator"; } ||
      report "could not install the Python module $validator"
    ;;
  iceberg) scripts/fetch-iceberg.sh >/dev/null || report "could not fetch Apache Iceberg's jars" ;;
  gate) scripts/web.sh install || report "could not install the web UI's linters" ;;
  vault)
    have "${TROUPE_TEST_VAULT:-vault}" || [ -e "$vault_dir/.complete" ] ||
      conda_install "vault=$vault_version" "$vault_dir" ||
      report "install conda-forge's package vault: put micromamba on PATH and run this script again," \
        "or name a vault in TROUPE_TEST_VAULT"
    ;;
  seaweedfs)
    [ -e "$seaweedfs_dir/.complete" ] || conda_install "seaweedfs=$seaweedfs_version" "$seaweedfs_dir" ||
      report "install conda-forge's package seaweedfs: put micromamba on PATH and run this script again"
    ;;
  opensearch)
    [ -e "$opensearch_dir/.complete" ] || install_opensearch ||
      report "install conda-forge's package opensearch: put micromamba on PATH and run this script again"
    ;;
  elasticsearch)
    [ -e "$elasticsearch_dir/.complete" ] || install_elasticsearch || report "could not fetch Elasticsearch"
    ;;
  jaeger) [ -e "$jaeger_dir/.complete" ] || install_jaeger || report "could not build Jaeger" ;;
  python) have_venv || install_venv || report "could not install the Python modules ${python_modules[*]}" ;;
  esac
done

[ -z "$incomplete" ] || [ -z "${TROUPE_TEST_STRICT:-}" ]
