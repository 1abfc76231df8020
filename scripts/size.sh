#!/usr/bin/env bash
# Checks bin/troupe against the limits on its size and on the allocations of its package initialisers. Then checks that
# it imports no costly package that only tests need, that the minimal build compiles, and that no connector family links
# a database driver that it does not need.
set -euo pipefail
cd "$(dirname "$0")/.."

status=0
fail() {
  echo "$*" >&2
  status=1
}

# limit NAME BYTES MEGABYTES
limit() {
  echo "$1: $2 bytes, limit $3 MB"
  if [ "$2" -eq 0 ] || [ "$2" -gt $(($3 * 1000000)) ]; then
    fail "$1 is outside its limit of $3 MB"
  fi
}
limit "size of bin/troupe" "$(wc -c <bin/troupe)" 80
limit "allocations of package initialisers" \
  "$(GODEBUG=inittrace=1 bin/troupe version 2>&1 | awk '$1 == "init" { n += $(NF-3) } END { print n + 0 }')" 6

# The program needs only small packages of these modules. Their large packages would slow down the first build.
test_only='^github.com/(parquet-go/parquet-go|go-mysql-org/go-mysql/replication|pingcap/tidb/pkg/parser)$'
got=$(go list -deps . | { grep -E "$test_only" || true; } | xargs)
[ -z "$got" ] || fail "the program imports [$got], which only tests may import"

minimal=grpcnotrace,nopgxregisterdefaulttypes,troupe_minimal
drivers='^(github.com/jackc/pgx/v5|github.com/go-sql-driver/mysql|github.com/microsoft/go-mssqldb|modernc.org/sqlite|go.mongodb.org/mongo-driver/v2/mongo)$'
# links TAGS DRIVER compares the drivers that a build links with the expected one.
links() {
  local got
  got=$(go list -deps -tags "$1" . | { grep -E "$drivers" || true; } | xargs)
  [ "$got" = "$2" ] || fail "a build with the tags $1 links the drivers [$got], want [$2]"
}
links $minimal ""
links $minimal,troupe_pgcdc github.com/jackc/pgx/v5
links $minimal,troupe_mysqlcdc github.com/go-sql-driver/mysql
links $minimal,troupe_iceberg ""
links $minimal,troupe_mongodb go.mongodb.org/mongo-driver/v2/mongo

go build -tags $minimal -ldflags '-s -w' -o bin/troupe-minimal .
echo "size of bin/troupe-minimal: $(wc -c <bin/troupe-minimal) bytes"
exit $status
