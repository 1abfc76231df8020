# `make` alone builds bin/troupe. CONTRIBUTING.md describes the other targets.
SHELL := /bin/bash
GO ?= go
COMMIT := $(shell git rev-parse --short=16 HEAD 2>/dev/null || echo unknown)
LDFLAGS := -s -w -X github.com/troupeio/troupe/cmd.commit=$(COMMIT)
# The program, the tests and the linter use the same flags, so that they share the build cache.
# Without gRPC's debug pages, which nothing serves, the linker can drop unused methods: 7 MB.
# Without pgx's default types, which only serve non-string values of a type that pgx does not know, its package pgtype
# compiles in half the time.
TAGS := grpcnotrace,nopgxregisterdefaulttypes
# FAMILIES='pgcdc jdbc' builds only these optional connectors, and FAMILIES=none builds none of them.
ifdef FAMILIES
comma := ,
TAGS := $(subst $() ,$(comma),$(TAGS) troupe_minimal $(FAMILIES:%=troupe_%))
endif
export CGO_ENABLED := 0
# The linker strips the debug information, so the compiler need not generate it.
export GOFLAGS := $(shell $(GO) env GOFLAGS) -trimpath -tags=$(TAGS) -gcflags=all=-dwarf=false

# The parts of `make proofs`, the shorter ones first.
PROOFS := cross examples guides bench-quick golden-smt golden-debezium golden-converters databases keycloak packages seeds races bounds older-kafka partitions \
  cdc-faults cdc-takeover cdc-large cdc-kills cdc-migrations verify s3-faults search-faults mirror-faults mongodb upgrade copy-applications storms kills pipeline brokers copies once-kills plugin-kills plugins chains iceberg iceberg-jar fuzz chaos-cluster chaos
PLATFORMS := linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64 windows/arm64

.PHONY: build run kafka-jars dist dist-deb test test-integration test-race proofs list-proofs $(PROOFS) servers postgresql-18 elasticsearch \
  older-mongodb schemas bench lint api size vulncheck fmt docs pictures host-jar clean

build:
	@GO='$(GO)' scripts/build.sh -ldflags '$(LDFLAGS)' -o bin/troupe

run: build
	bin/troupe dev

# What Java plugins need of Apache Kafka, beside the program, where it finds it. Needs Maven.
kafka-jars:
	packaging/kafka-jars.sh bin/lib/java

# Archives, packages, images, SBOMs and checksums for PLATFORMS, in dist/. Needs Debian or Ubuntu.
dist: build
	@scripts/test-deps.sh dist
	LDFLAGS='$(LDFLAGS)' packaging/dist.sh all $(PLATFORMS)

# Only the deb for this machine. Needs only Go.
dist-deb: build
	LDFLAGS='$(LDFLAGS)' packaging/dist.sh deb linux/$$($(GO) env GOHOSTARCH)

test: build
	@scripts/test.sh unit

test-integration: build
	@scripts/test.sh integration

test-race:
	@scripts/test.sh race $@ -short ./actors/... ./cluster/... ./restapi/... ./internal/kafkaprops/...

# Runs the parts one after another, also after a failure, and names those that failed.
proofs:
	@failed=; for part in $(PROOFS); do $(MAKE) --no-print-directory $$part || failed="$$failed $$part"; done; \
	echo "make proofs: $(words $(PROOFS)) parts ran; failed:$${failed:- none}"; [ -z "$$failed" ]

list-proofs:
	@echo $(PROOFS)

# The targets that need servers install them first.
test-integration seeds races bounds partitions storms kills copies once-kills plugin-kills plugins chains iceberg iceberg-jar chaos \
  databases keycloak pictures pipeline brokers older-kafka cdc-faults cdc-takeover cdc-large cdc-kills cdc-migrations s3-faults search-faults upgrade: servers
seeds cdc-faults: postgresql-18
seeds bounds search-faults: elasticsearch
seeds mongodb: older-mongodb

servers:
	@scripts/test-deps.sh

postgresql-18:
	@scripts/test-deps.sh $@

elasticsearch older-mongodb:
	@scripts/test-deps.sh $@

# PROOF runs go test with the proofs enabled. SEED=… repeats a run.
PROOF = $(if $(SEED),TROUPE_SEED=$(SEED) RAPID_SEED=$(SEED)) scripts/test.sh proof $@

# The tests beside the code, at full size, with fresh seeds and their bounds on wall time.
seeds:
	$(PROOF) -skip '^TestChaos$$' $$($(GO) list ./... | grep -v /cmd/e2e/)

# The race detector on the integration tests too. It slows everything down, so no bound is checked.
races:
	scripts/test.sh race $@ ./actors/... ./cluster/... ./restapi/... ./connectors/jdbc/... \
		./connectors/internal/database/... ./internal/kafkaprops/...
	scripts/test.sh race $@-sinks -short ./connectors/s3/... ./connectors/internal/objects/... \
	  ./connectors/internal/s3/... ./connectors/internal/spool \
		./connectors/search/... ./connectors/httpsink/... ./connectors/internal/batch/... ./internal/httpclient/...

# The end-to-end tests in their long forms, with their bounds on wall time.
bounds: build
	$(PROOF) -skip '^Test(DatabaseCopiesLong|UnfriendlyServers|PluginKillsLong|ChainsBeside.*|Iceberg|Keycloak|Published.*)$$' $$($(GO) list ./cmd/e2e/... | grep -v -e /guides -e /proofs -e /packages -e /s3 -e /search -e /iceberg -e /mirror -e /cdc)

# The network between real nodes is cut, delayed and made lossy. Needs root.
partitions: build
	$(PROOF) -v -run '^Test(Partition|CopiedMachine)$$' ./cmd/e2e/proofs

# Real nodes are killed, stalled and drained at random, and killed at each step of a move.
storms: build
	$(PROOF) -v -run '^TestCluster(Storm|KillSteps)$$' ./cmd/e2e/proofs

# Each of three brokers is restarted, killed, frozen, cut off (needs root) and moved, and no task restarts.
# ONLY=hang-group selects subtests by a regular expression.
brokers: build
	$(PROOF) -v -run '^TestBrokers$$/($(ONLY))' ./cmd/e2e/proofs

# An exactly-once cluster loses a broker and a node, on Kafka 3.9 and on Kafka 2.8 with ZooKeeper.
older-kafka: build
	@scripts/test-deps.sh older-kafka
	$(PROOF) -v -run '^TestOlderKafka$$/($(ONLY))' ./cmd/e2e/proofs

# Whole clusters meet random faults in virtual time; a failed seed prints how to run it again.
# SEEDS=200 FIRST=10001 make chaos-cluster runs fewer, and others; SEED=133 runs one.
chaos-cluster:
	TROUPE_CHAOS_SEED=$(or $(SEED),$(FIRST),1) TROUPE_CHAOS_SEEDS=$(if $(SEED),1,$(or $(SEEDS),5000)) \
	  $(PROOF) -v -parallel "$$(getconf _NPROCESSORS_ONLN)" -run '^TestChaos$$' ./cluster

# Records go from sources to sinks while everything around them breaks, in rounds of some minutes.
# LENGTH=10m begins rounds for ten minutes; SEED=… LENGTH=0 repeats one. Rounds that fail leave
# their logs and files in LOGS.
chaos: LOGS ?= .cache/chaos
chaos: build
	mkdir -p '$(LOGS)'
	TROUPE_TEST_LOGS='$(LOGS)' TROUPE_CHAOS=$${LENGTH:-1h} $(PROOF) -v -run '^TestChaos$$' ./cmd/e2e/proofs

# PostgreSQL is streamed to OpenSearch, S3 and a table while nodes, a broker and the servers are killed.
# LENGTH=0 runs one round of kills.
pipeline: build
	TROUPE_PIPELINE=$${LENGTH:-10m} $(PROOF) -v -run '^TestPipeline$$' ./cmd/e2e/proofs

# Nodes of five are killed one after the other, and each is replaced by a new one.
kills: build
	TROUPE_KILLS=$${KILLS:-30} $(PROOF) -v -run '^TestClusterReplaced$$' ./cmd/e2e/proofs

# A worker is killed at random steps of its transactions, and meets other faults: is each record there once?
once-kills: build
	TROUPE_ONCE_KILLS=$${KILLS:-270} $(PROOF) -v -run '^TestExactlyOnce(Kills|Faults)$$' ./cmd/e2e/proofs

# The JDBC connectors' main scenarios, on servers with unfriendly but legal settings and behind PgBouncer.
databases: build
	$(PROOF) -v -run '^TestUnfriendlyServers$$' ./cmd/e2e/db

# Change data capture meets outages, failovers, lost positions, quiet tables and swapped tables.
# ONLY=postgresql selects a server, here and in the next three targets.
cdc-faults: build
	@scripts/test-deps.sh older-mysql
	$(PROOF) -v -skip '^Test(Takeover.*|ResumeFromEveryOffset|Large|Kills|Migrations|Verify.*)$$' -run '/($(ONLY))' ./cmd/e2e/cdc
	$(PROOF) -skip '^Test(GoldenCDC|FilePastFourGigabytes)$$' ./connectors/mysqlcdc ./connectors/pgcdc

# Debezium's jar and the native connectors take over from each other, and resume from each other's offsets.
cdc-takeover: build
	$(PROOF) -v -run '^Test(Takeover.*|ResumeFromEveryOffset)$$/($(ONLY))' ./cmd/e2e/cdc

# One transaction of 5 million rows in 120 MB of memory, and one row of 100 MB.
cdc-large: build
	TROUPE_CDC_ROWS=$${ROWS:-5000000} $(PROOF) -v -run '^TestLarge$$/($(ONLY))' ./cmd/e2e/cdc
	$(PROOF) -v -run '^TestFilePastFourGigabytes$$' ./connectors/mysqlcdc

# The S3 sinks meet kills, frozen tasks, rebalances, outages and a full disk, and keep their memory target.
# ONLY=Memory selects tests.
s3-faults: build
	TROUPE_BACKUP_KILLS=$${KILLS:-20} $(PROOF) -v -run '$(ONLY)' ./cmd/e2e/s3

# The commands of each page in docs/guides, as they are written. ONLY=Cluster selects a test.
guides: build servers
	@scripts/test-deps.sh jaeger
	$(PROOF) -v -run '^TestGuide$(ONLY)' ./cmd/e2e/...

# The example scripts copy a table or a topic, and compare or count the copy.
examples:
	examples/databases/capture-postgresql.sh </dev/null
	examples/databases/mariadb-to-postgresql.sh
	examples/archive/topic-to-parquet.sh
	examples/search/postgresql-to-opensearch.sh </dev/null

# The worker is killed during snapshots, the stream and incremental snapshots, KILLS times for each server.
cdc-kills: build
	TROUPE_CDC_KILLS=$${KILLS:-200} $(PROOF) -v -run '^TestKills$$/($(ONLY))' ./cmd/e2e/cdc

# Random writes, migrations, filter changes and kills. Each table equals its topic, or a finding names it.
cdc-migrations: build
	TROUPE_CDC_ROUNDS=$${ROUNDS:-5} $(PROOF) -v -run '^TestMigrations$$/($(ONLY))' ./cmd/e2e/cdc

# troupe verify in its model, with planted faults, through transforms, and RUNS=50 times under changes and kills.
verify: build
	$(PROOF) ./actors/verify
	TROUPE_VERIFY_RUNS=$${RUNS:-50} $(PROOF) -v -run '^TestVerify' ./cmd/e2e/cdc

# troupe copy of each schema in .cache/schemas, under writes, migrations and kills. ONLY=zabbix selects schemas.
copy-applications: build servers
	$(PROOF) -v -run '^TestApplications$$/($(ONLY))' ./cmd/e2e/cdc

seeds bounds copy-applications: schemas
schemas:
	@scripts/schemas.sh

# The search sinks meet KILLS kills, outages, bad records and 1,000 indices. ONLY=elasticsearch selects a server.
search-faults: build
	TROUPE_SEARCH_KILLS=$${KILLS:-20} $(PROOF) -v -run '/($(ONLY))' ./cmd/e2e/search

# MirrorMaker between two Kafka clusters, and beside Java's. ONLY=Gaps selects tests.
mirror-faults: build
	TROUPE_MIRROR_KILLS=$${KILLS:-10} $(PROOF) -v -run '$(ONLY)' ./cmd/e2e/mirror

mongodb: build servers
	TROUPE_MONGODB_KILLS=$${KILLS:-10} $(PROOF) -v -run '$(ONLY)' ./connectors/mongodb ./cmd/e2e/mongodb

# The released build is killed in snapshots and uploads, and this one continues. ONLY=exactly-once selects a mode.
upgrade: build
	$(PROOF) -v -run '^TestUpgrade$$/($(ONLY))' ./cmd/e2e/proofs

# The deb is installed, run under systemd, upgraded and removed in a container, and the images run. Needs root.
packages: build
	@scripts/test-deps.sh dist packages
	$(PROOF) -v ./cmd/e2e/packages

# Tokens, the web UI's login and a key rotation with Keycloak, which Maven fetches.
keycloak: build
	$(PROOF) -v -run '^TestKeycloak$$' ./cmd/e2e/page

# Two databases copy a million rows each to the other, while nodes, servers and connections end.
copies: build
	TROUPE_COPIES=$${ROWS:-1000000} $(PROOF) -v -run '^TestDatabaseCopiesLong$$' ./cmd/e2e/db

# The Iceberg sink under faults, copies to Iceberg, and takeovers. ONLY=Takeover selects tests.
iceberg: build
	TROUPE_ICEBERG_KILLS=$${KILLS:-10} $(PROOF) -v -run '$(ONLY)' ./connectors/iceberg/... ./cmd/e2e/iceberg

# Iceberg's jar writes a table, each record once, while its JVM is killed.
iceberg-jar: build
	$(PROOF) -v -run '^TestIceberg$$' ./cmd/e2e/jvm

# Published plugins of Kafka Connect: are they found, described and validated, and do they
# copy everything where their servers are installed? TROUPE_PLUGIN_FOLDER names a folder with
# plugins that Maven Central lacks.
plugins: build
	$(PROOF) -v -run '^TestPublished' ./cmd/e2e/jvm

# Chains of Java plugins on Kafka Connect and on Troupe.
chains: build
	$(PROOF) -v -run '^TestChainsBesideKafkaConnect$$' ./cmd/e2e/jvm

# Debezium's connectors copy a table that changes, while JVMs, nodes, databases and the broker
# are killed, stopped and cut off.
plugin-kills: build
	TROUPE_PLUGIN_KILLS=$${ROWS:-100000} $(PROOF) -v -run '^TestPluginKillsLong$$' ./cmd/e2e/jvm

fuzz:
	scripts/fuzz.sh

# Are the vectors of the transforms what Kafka Connect gives? Needs a JDK 17.
golden-smt:
	scripts/golden-smt.sh --check

# Are those of Debezium's transforms what Debezium gives? Needs a JDK 17.
golden-debezium:
	scripts/golden-smt.sh --check-debezium

# Are the vectors of the converters what Kafka Connect gives? Needs a JDK 17.
golden-converters:
	scripts/golden-converters.sh --check

# Static builds that must compile everywhere.
cross:
	@for platform in $(PLATFORMS); do \
	  echo "building for $$platform"; os=$${platform%/*} arch=$${platform#*/}; \
	  GOOS=$$os GOARCH=$$arch GO='$(GO)' scripts/build.sh -ldflags '$(LDFLAGS)' \
	    -o bin/troupe-$$os-$$arch$$([ $$os = windows ] && echo .exe) || exit 1; \
	done

# The benchmark's quick form checks the records that arrive, and compares no speeds.
bench-quick:
	$(GO) run ./bench -quick -arms troupe,bare -rows source-string,source-smt,source-avro,sink-string,sink-json,sink-avro

bench: build
	$(GO) run ./bench

lint:
	scripts/lint.sh

# Do codec/... and connectors/... still have all that released commits exported?
api:
	scripts/api.sh

# The limits on the program's size and start, and the builds without some connector families.
size: build
	scripts/size.sh

# Known vulnerabilities in the dependencies. Needs access to Go's vulnerability database.
vulncheck:
	$(GO) run golang.org/x/vuln/cmd/govulncheck@latest ./...

fmt:
	gofmt -w $$(git ls-files '*.go')
	scripts/web.sh fmt

docs:
	TROUPE_WRITE_DOCS=1 $(GO) test -run 'TestDocs|TestRESTDocs' ./...

# The pictures of docs/web-ui.md, and the page's speed with 1,000 connectors. Needs Chromium.
pictures: build
	TROUPE_WRITE_DOCS=1 $(PROOF) -v -run '^TestPage(Many|Pictures)$$' ./cmd/e2e/page

# The Java host of plugins, which is embedded. Needs a JDK 17.
host-jar:
	scripts/host-jar.sh

clean:
	rm -rf bin dist bench/out
