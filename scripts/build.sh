#!/usr/bin/env bash
# Builds the package in the current directory, and shows the progress of a long build. It must also run with macOS's
# bash 3.2.
#
#   scripts/build.sh [GO-BUILD-ARGUMENT...]
set -euo pipefail
go=${GO:-go}

# By default the compiler spends a fifth of its time collecting garbage. With these settings a process collects only
# near the limit, which is soft and which few packages reach. The caller's own settings take precedence.
[ -n "${GOGC:-}${GOMEMLIMIT:-}" ] || export GOGC=off GOMEMLIMIT=600MiB

# A build of fewer packages shows no progress.
long=50

# survey sets total, and lists the packages that are not in the build cache in pending and counts them in left.
survey() {
  local stale package
  total=0
  while read -r stale package; do
    total=$((total + 1))
    if [ "$stale" = true ]; then
      pending+="$package " left=$((left + 1))
    fi
  done < <("$go" list -deps -f '{{.Stale}} {{.ImportPath}}' . 2>/dev/null </dev/null) # go build reports any error
  if [ "$left" -lt "$long" ]; then
    pending=
  else
    echo "Compiling $left packages. This can take a few minutes; later builds take seconds."
  fi
}

# progress counts the package names that go build -v prints, and passes every other line through. A terminal shows one
# line that changes. A log gets a line for each fifth of the packages.
progress() {
  local LC_ALL=C name='^[[:alnum:]][[:alnum:]_./~-]*$'
  local line total='' left=0 pending=' ' compiled terminal=false erase=''
  [ ! -t 1 ] || [ "${TERM:-dumb}" = dumb ] || terminal=true
  while IFS= read -r line || [ -n "$line" ]; do
    if ! [[ $line =~ $name ]]; then
      printf '%s%s\n' "$erase" "$line"
      erase=
      continue
    fi
    # The survey waits for the first package, so a cached build does not pay for it.
    [ -n "$total" ] || survey
    [[ $pending == *" $line "* ]] || continue
    compiled=$((total - left)) left=$((left - 1))
    if $terminal; then
      printf '%scompiled %d of %d packages' "$erase" "$compiled" "$total"
      erase=$'\r\033[K'
    elif [ $((compiled * 5 / total)) -gt $(((compiled - 1) * 5 / total)) ]; then
      echo "compiled $compiled of $total packages"
    fi
  done
  printf '%s' "$erase"
}

"$go" build -v "$@" . 2>&1 | progress >&2
