# The .deb and .rpm packages of `make dist`. Paths are relative to the directory that contains the files to package.
name: quorate
arch: ${ARCH}
platform: linux
version: ${NUMBER}
maintainer: The quorate authors
description: |
  Run one stateful database across multiple Kubernetes clusters
  quorate installs, upgrades and scales PostgreSQL, etcd, CockroachDB or another
  StatefulSet across regions, and refuses any step that would lose quorum.
license: Apache-2.0
section: admin
priority: optional
contents:
  - src: usr
    dst: /usr
    type: tree
rpm:
  buildhost: quorate # the default, the build machine's name, is not reproducible
