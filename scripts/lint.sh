#!/usr/bin/env bash
# Runs gofmt, shellcheck, the web UI's checks and golangci-lint, which includes go vet.
set -euo pipefail
cd "$(dirname "$0")/.."

unformatted=$(git ls-files -z '*.go' | xargs -0 gofmt -l)
if [ -n "$unformatted" ]; then
  echo "these files are not formatted (run make fmt):" >&2
  echo "$unformatted" >&2
  exit 1
fi

if command -v shellcheck >/dev/null; then
  git ls-files -z '*.sh' .ci/run | xargs -0 shellcheck
else
  echo "the scripts are not checked: install the package shellcheck" >&2
  [ -z "${TROUPE_TEST_STRICT:-}" ]
fi

if command -v npm >/dev/null; then
  scripts/web.sh lint
else
  echo "the web UI is not checked: install the packages nodejs and npm" >&2
  [ -z "${TROUPE_TEST_STRICT:-}" ]
fi

# golangci-lint caches its findings with absolute paths. With a cache that another clone filled, it looks for
# //nolint comments in that clone's files, and reports suppressed findings once those files are gone.
export GOLANGCI_LINT_CACHE=$PWD/.cache/golangci-lint
go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.12.2 run ./...
