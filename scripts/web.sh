#!/usr/bin/env bash
# The tools of the web UI. Building Troupe needs none of them.
#
#   scripts/web.sh install   installs the pinned tools with npm, unless they are installed
#   scripts/web.sh lint      runs Prettier, ESLint and TypeScript, and compares vendor/ with the npm packages
#   scripts/web.sh fmt       formats the sources
#   scripts/web.sh vendor    copies the libraries from their npm packages to vendor/
set -euo pipefail
cd "$(dirname "$0")/../restapi/web"

modules=.tools/node_modules

install_tools() {
  local wanted
  wanted=$(cat .tools/package.json .tools/package-lock.json | cksum)
  [ "$(cat $modules/.complete 2>/dev/null)" != "$wanted" ] || return 0
  if ! command -v npm >/dev/null; then
    echo "the web UI's tools need Node.js and npm: run scripts/test-deps.sh node" >&2
    return 1
  fi
  (cd .tools && npm ci --loglevel=error)
  echo "$wanted" >$modules/.complete
}

# copy_libraries DIRECTORY
copy_libraries() {
  # Source maps are not served, and a browser can't resolve the bare module name "preact".
  local edit='/^\/\/# sourceMappingURL=/d; s|from"preact"|from"./preact.js"|'
  sed "$edit" $modules/preact/dist/preact.module.js >"$1/preact.js"
  sed "$edit" $modules/preact/hooks/dist/hooks.module.js >"$1/hooks.js"
  cp $modules/preact/LICENSE "$1/preact.LICENSE"
  cp $modules/htm/dist/htm.module.js "$1/htm.js"
  cp $modules/htm/LICENSE "$1/htm.LICENSE"
  cp $modules/uplot/dist/uPlot.esm.js "$1/uplot.js"
  cp $modules/uplot/dist/uPlot.min.css "$1/uplot.css"
  cp $modules/uplot/LICENSE "$1/uplot.LICENSE"
  cp $modules/@fontsource-variable/inter/files/inter-latin-wght-normal.woff2 "$1/inter.woff2"
  cp $modules/@fontsource-variable/inter/LICENSE "$1/inter.LICENSE"
}

check_libraries() {
  local expected=$modules/.vendor
  rm -rf $expected && mkdir $expected
  copy_libraries $expected
  if ! diff -rq -x '*.d.ts' $expected vendor >&2; then
    echo "restapi/web/vendor differs from the npm packages: run scripts/web.sh vendor" >&2
    return 1
  fi
}

case ${1:-} in
install) install_tools ;;
fmt)
  install_tools
  $modules/.bin/prettier --log-level warn --write .
  ;;
lint)
  install_tools
  check_libraries
  $modules/.bin/prettier --log-level warn --check .
  $modules/.bin/eslint --config .tools/eslint.config.mjs --max-warnings 0 .
  $modules/.bin/tsc --project jsconfig.json
  ;;
vendor)
  install_tools
  copy_libraries vendor
  ;;
*)
  echo "usage: scripts/web.sh install|lint|fmt|vendor" >&2
  exit 2
  ;;
esac
