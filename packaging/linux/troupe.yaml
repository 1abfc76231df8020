# nfpm's description of the deb and the rpm. packaging/dist.sh runs nfpm in a folder that has the sources named here.
name: troupe
arch: ${ARCH}
version: ${VERSION}
release: ${RELEASE}
section: net
priority: optional
maintainer: ${MAINTAINER}
homepage: https://github.com/troupeio/troupe
license: Apache-2.0
description: |
  Kafka Connect worker that needs no JVM
  Troupe runs Kafka Connect workloads with the same properties files, REST API
  and internal topics, in one program.
suggests: [troupe-kafka-jars]
overrides:
  deb:
    depends: [passwd]
    recommends: [ca-certificates]
  rpm:
    depends: [shadow-utils]
rpm:
  requires:
    post: [coreutils]
scripts:
  preinstall: linux/preinstall.sh
  postinstall: linux/postinstall.sh
  preremove: linux/preremove.sh
  postremove: linux/postremove.sh
contents:
  - {src: troupe, dst: /usr/bin/troupe, file_info: {mode: 0755}}
  - {src: linux/troupe.service, dst: /usr/lib/systemd/system/troupe.service}
  - {dst: /etc/troupe, type: dir, file_info: {mode: 0750, group: troupe}}
  - {dst: /etc/troupe/secrets, type: dir, file_info: {mode: 02750, group: troupe}}
  - {dst: /etc/troupe/tls, type: dir, file_info: {mode: 02750, group: troupe}}
  - src: linux/worker.properties
    dst: /etc/troupe/worker.properties
    type: config|noreplace
    file_info: {mode: 0640, group: troupe}
  - {src: linux/logrotate, dst: /etc/logrotate.d/troupe, type: config|noreplace}
  - {src: completions/troupe.bash, dst: /usr/share/bash-completion/completions/troupe}
  - {src: completions/troupe.fish, dst: /usr/share/fish/vendor_completions.d/troupe.fish}
  - {src: completions/troupe.zsh, dst: /usr/share/zsh/vendor-completions/_troupe, packager: deb}
  - {src: completions/troupe.zsh, dst: /usr/share/zsh/site-functions/_troupe, packager: rpm}
  - {src: doc, dst: /usr/share/doc/troupe, type: tree}
