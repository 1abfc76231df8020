#!/usr/bin/env bash
# Builds what users install. The Makefile calls it, after it has built bin/troupe.
#
#   packaging/dist.sh all OS/ARCH...    archives, packages, images, SBOMs and checksums
#   packaging/dist.sh deb linux/ARCH    only the deb
#
# DIST names the output folder (dist). RELEASE is the packages' release number. It defaults to the number of commits,
# so that a package of a later commit is an upgrade.
set -euo pipefail
cd "$(dirname "$0")/.."
umask 022

nfpm=github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0
cyclonedx=github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0

kind=${1:?usage: dist.sh all|deb OS/ARCH...}
shift
read -r _ VERSION _ < <(bin/troupe version)
RELEASE=${RELEASE:-$(git rev-list --count HEAD 2>/dev/null || echo 1)}
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
MAINTAINER=${MAINTAINER:-The Troupe authors}
export VERSION RELEASE SOURCE_DATE_EPOCH MAINTAINER

mkdir -p "${DIST:=dist}"
out=$(cd "$DIST" && pwd)
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT

# licences prints the licence of Go and of each module in the program.
licences() {
  local module folder file
  {
    echo "Go $(go env GOROOT)"
    for platform; do
      GOOS=${platform%/*} GOARCH=${platform#*/} \
        go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}' .
    done
  } | sort -u | while read -r module folder; do
    for file in "$folder"/{LICEN[CS]E,COPYING,NOTICE}*; do
      [ ! -f "$file" ] || printf '======== %s: %s\n\n%s\n\n' "$module" "${file##*/}" "$(cat "$file")"
    done
  done
}

# stage_shared collects the files that are the same on every platform.
stage_shared() {
  mkdir "$stage/doc" "$stage/completions"
  cp -R README.md CHANGELOG.md SECURITY.md LICENSE NOTICE docs "$stage/doc"
  licences "$@" >"$stage/doc/THIRD-PARTY-LICENSES"
  cp -R packaging/linux "$stage"
  for shell in bash zsh fish; do
    bin/troupe completion $shell >"$stage/completions/troupe.$shell"
  done
}

# package DESCRIPTION FORMAT
package() {
  (cd "$stage" && go run $nfpm package --config "linux/$1.yaml" --packager "$2" --target "$out")
}

# archive NAME OS
archive() {
  local folder=$stage/$1
  cp -R "$stage/doc" "$folder"
  cp -R "$stage/completions" "$folder"
  if [ "$2" = windows ]; then
    cp "$stage/troupe" "$folder/troupe.exe"
    (cd "$stage" && zip -qrX "$out/$1.zip" "$1")
  else
    cp "$stage/troupe" "$folder"
    [ "$2" != linux ] || cp packaging/linux/{troupe.service,worker.properties} "$folder"
    tar -C "$stage" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" \
      -czf "$out/$1.tar.gz" "$1"
  fi
  rm -r "$folder"
}

stage_shared "$@"
if [ "$kind" = all ]; then
  rm -f "$out"/troupe[-_]* "$out/SHA256SUMS"
  packaging/kafka-jars.sh "$stage/java"
  package troupe-kafka-jars deb
  package troupe-kafka-jars rpm
fi

for platform; do
  os=${platform%/*}
  export ARCH=${platform#*/}
  echo "building for $platform"
  GOOS=$os GOARCH=$ARCH go build -ldflags "$LDFLAGS" -o "$stage/troupe" .
  [ "$os" != linux ] || package troupe deb
  [ "$kind" = all ] || exit 0

  name=troupe_${VERSION}_${os}_$ARCH
  archive "$name" "$os"
  go run $cyclonedx bin -json -std -noserial -version "v$VERSION" -output "$out/$name.sbom.json" "$stage/troupe"
  if [ "$os" = linux ]; then
    package troupe rpm
    packaging/image/build.sh "$stage" "$out"
  fi
done

(cd "$out" && sha256sum troupe[-_]* >SHA256SUMS)
echo "$(wc -l <"$out/SHA256SUMS") files and their checksums are in $DIST"
