#!/usr/bin/env bash
# Builds the OCI images of one architecture with umoci, which needs neither a container engine nor a registry.
# packaging/dist.sh calls it with its staging folder and its output folder, and sets ARCH, VERSION and
# SOURCE_DATE_EPOCH.
#
# The certificate authorities and Java come from the packages of this machine's distribution.
set -euo pipefail

stage=$1 out=$2
here=$(dirname "$0")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
user=65532
created=$(date -u -d "@$SOURCE_DATE_EPOCH" +%FT%TZ)

# private_apt runs apt-get with this machine's sources, as if no package were installed. It changes nothing here.
private_apt() {
  apt-get -qq -o Dir::State="$work/apt" -o Dir::State::status=/dev/null -o Dir::Cache="$work/apt" \
    -o APT::Architecture="$ARCH" -o APT::Architectures="$ARCH" -o APT::Sandbox::User="$(id -un)" \
    -o Acquire::Languages=none -o Debug::NoLocking=1 "$@"
}

# unpack ROOT DEB... also records each package where vulnerability scanners look in images without dpkg.
unpack() {
  local deb
  mkdir -p "$1/var/lib/dpkg/status.d"
  for deb in "${@:2}"; do
    dpkg-deb --fsys-tarfile "$deb" | tar -x --keep-directory-symlink -C "$1"
    dpkg-deb --field "$deb" >"$1/var/lib/dpkg/status.d/$(dpkg-deb --field "$deb" Package)"
  done
}

# layer NAME [TAR-OPTION...] packs the folder of that name.
layer() {
  tar -C "$work/$1" --sort=name --numeric-owner --owner=0 --group=0 --mtime="@$SOURCE_DATE_EPOCH" \
    -cf "$work/$1.tar" "${@:2}" .
}

# image NAME LAYER...
image() {
  local layout=$work/layout image=$work/layout:$VERSION name
  rm -rf "$layout"
  umoci init --layout "$layout"
  umoci new --image "$image"
  for name in "${@:2}"; do
    umoci raw add-layer --image "$image" --history.created "$created" --history.created_by "$name" "$work/$name.tar"
  done
  umoci config --image "$image" --no-history --os linux --architecture "$ARCH" --created "$created" \
    --config.user $user:$user --config.workingdir /var/lib/troupe \
    --config.entrypoint /usr/bin/troupe --config.cmd distributed \
    --config.env PATH=/usr/bin --config.env HOME=/var/lib/troupe --config.env STATE_DIRECTORY=/var/lib/troupe \
    --config.env LANG=C.UTF-8 \
    --config.exposedports 8083/tcp --config.exposedports 7946/tcp --config.exposedports 7946/udp \
    --config.label org.opencontainers.image.title="$1" \
    --config.label org.opencontainers.image.version="$VERSION" \
    --config.label org.opencontainers.image.source=https://github.com/troupeio/troupe
  umoci gc --layout "$layout"
  tar -C "$layout" --sort=name --numeric-owner --owner=0 --group=0 --mode=u=rwX,go=rX --mtime="@$SOURCE_DATE_EPOCH" \
    -cf "$out/${1}_${VERSION}_linux_$ARCH.oci.tar" oci-layout index.json blobs
}

mkdir -p "$work"/apt/{lists,archives}/partial
private_apt update --error-on=any
private_apt install -y --download-only --no-install-recommends default-jre-headless ca-certificates libc-bin

# The Java layer. Distributions with a merged /usr expect these links.
mkdir -p "$work"/java/usr/{bin,sbin,lib,lib64,share/troupe} "$work/java/etc/ssl/certs/java"
for name in bin sbin lib lib64; do
  ln -s usr/$name "$work/java/$name"
done
unpack "$work/java" "$work"/apt/archives/*.deb
ln -s ../lib/jvm/default-java/bin/java "$work/java/usr/bin/java"
cp -R "$stage/java" "$work/java/usr/share/troupe"

# The base layer. This machine's own bundle of authorities could include private ones.
mkdir -p "$work"/base/{etc/ssl/certs,tmp,var/lib}
chmod 1777 "$work/base/tmp"
bundle=$work/base/etc/ssl/certs/ca-certificates.crt
awk 1 "$work"/java/usr/share/ca-certificates/mozilla/*.crt >"$bundle"
java "$here/TrustStore.java" "$bundle" "$work/java/etc/ssl/certs/java/cacerts"
printf '%s\n' root:x:0:0::/:/sbin/nologin "troupe:x:$user:$user::/var/lib/troupe:/sbin/nologin" >"$work/base/etc/passwd"
printf '%s\n' root:x:0: "troupe:x:$user:" >"$work/base/etc/group"
echo 'hosts: files dns' >"$work/base/etc/nsswitch.conf"

mkdir -p "$work"/program/usr/{bin,share/doc/troupe}
cp "$stage/troupe" "$work/program/usr/bin"
cp "$stage"/doc/{LICENSE,NOTICE,THIRD-PARTY-LICENSES} "$work/program/usr/share/doc/troupe"

layer java --mode=ug-s --exclude=./usr/share/man
layer program
layer base
# Group 0 may write too, for platforms that run containers under a random user.
mkdir -m 0770 "$work/base/var/lib/troupe"
tar -C "$work/base" --numeric-owner --owner=$user --group=0 --mtime="@$SOURCE_DATE_EPOCH" \
  -rf "$work/base.tar" ./var/lib/troupe

image troupe base program
image troupe-java base java program
