# nfpm's description of the optional package for Java plugins.
name: troupe-kafka-jars
arch: all
version: ${VERSION}
release: ${RELEASE}
section: java
priority: optional
maintainer: ${MAINTAINER}
homepage: https://github.com/troupeio/troupe
license: Apache-2.0
description: |
  Apache Kafka's jars for Troupe's Java plugins
  Connectors, transforms and converters from plugin.path need these jars and
  Java 17 or later. Troupe's built-in plugins need neither.
overrides:
  deb:
    recommends: [openjdk-17-jre-headless | java17-runtime-headless]
  rpm:
    recommends: [(java-17-headless or java-21-headless)]
contents:
  - {dst: /usr/share/troupe, type: dir}
  - {src: java, dst: /usr/share/troupe/java, type: tree}
