#!/usr/bin/env bash
# Programs are written against codec/... and connectors/...: nothing that a released
# commit exported there may be missing or changed. Its example of a connector must build
# against this tree. A clone without the commit is not compared, which fails the gate.
set -euo pipefail
cd "$(dirname "$0")/.."

released=395cf643
if ! git cat-file -e "$released^{commit}" 2>/dev/null; then
  echo "this clone's history does not have $released: its packages are not compared" >&2
  [ -z "${TROUPE_TEST_STRICT:-}" ]
  exit
fi
apidiff=golang.org/x/exp/cmd/apidiff@v0.0.0-20260908205506-85c1c2202aba
module=$(go list -m)
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
fail() {
  cat "$tmp/log" >&2
  exit 1
}
mkdir "$tmp/released"
git archive "$released" | tar x -C "$tmp/released"
(cd "$tmp/released" && go run "$apidiff" -m -w "$tmp/export" "$module" 2>"$tmp/log") || fail
go run "$apidiff" -m -incompatible "$tmp/export" "$module" 2>"$tmp/log" >"$tmp/diff" || fail
# The versions of Troupe and of the Kafka Connect that it implements are meant to change.
if grep -E "^- \./(codec|connectors)[/.:]" "$tmp/diff" | grep -Ev '^- \./connectors\.(Kafka|Troupe)Version: value changed'; then
  echo "these are not what $released exported: keep the old names, and add new ones" >&2
  exit 1
fi

mkdir "$tmp/counter"
cp "$tmp"/released/examples/counter/*.go "$tmp/counter"
rm -f "$tmp"/counter/*_test.go
(
  cd "$tmp/counter"
  sed "s|^module .*|module example.org/counter|" "$OLDPWD/go.mod" >go.mod
  cp "$OLDPWD/go.sum" .
  go mod edit -require="$module@v0.0.0" -replace="$module=$OLDPWD"
  go build -mod=mod ./...
)
echo "codec/... and connectors/... have all that $released exported"
