# The .deb and the .rpm. scripts/release.sh sets the variables, and runs nfpm in a directory with these sources.
name: paxos
arch: ${ARCH}
version: ${VERSION}
release: "1"
section: database
priority: optional
maintainer: ${MAINTAINER}
homepage: ${URL}
description: |-
  linearizable key-value store on Multi-Paxos
  Three or five machines keep one durable log, and on it a store with
  transactions, watches, leases and locks. It also speaks the APIs of etcd
  and Consul. This package has the server and the tool paxosctl.
depends: [systemd]
rpm:
  buildhost: localhost
scripts:
  postinstall: linux/postinstall.sh
  preremove: linux/preremove.sh
contents:
  - {src: bin/paxosctl, dst: /usr/bin/paxosctl}
  - {src: bin/paxos-node, dst: /usr/bin/paxos-node}
  - {src: paxosctl, dst: /usr/bin/kubectl-paxos, type: symlink, file_info: {mode: 0777}}
  - {dst: /etc/paxos, type: dir}
  - {src: linux/paxos.env, dst: /etc/paxos/paxos.env, type: config|noreplace}
  - {src: linux/paxos.service, dst: /usr/lib/systemd/system/paxos.service}
  - {src: linux/paxos-archive.service, dst: /usr/lib/systemd/system/paxos-archive.service}
  - {src: linux/paxos.sysusers, dst: /usr/lib/sysusers.d/paxos.conf}
  - {src: man/man1/*.gz, dst: /usr/share/man/man1/}
  - {src: completions/paxosctl.bash, dst: /usr/share/bash-completion/completions/paxosctl}
  - {src: completions/paxosctl.fish, dst: /usr/share/fish/vendor_completions.d/paxosctl.fish}
  - {src: completions/paxosctl.zsh, dst: /usr/share/zsh/vendor-completions/_paxosctl, packager: deb}
  - {src: completions/paxosctl.zsh, dst: /usr/share/zsh/site-functions/_paxosctl, packager: rpm}
  - {dst: /usr/share/paxos, type: dir}
  - {dst: /usr/share/paxos/monitoring, type: dir}
  - {src: monitoring/rules.yaml, dst: /usr/share/paxos/monitoring/rules.yaml}
  - {src: monitoring/dashboard.json, dst: /usr/share/paxos/monitoring/dashboard.json}
  - {src: monitoring/scrape.yaml, dst: /usr/share/paxos/monitoring/scrape.yaml}
  - {dst: /usr/share/doc/paxos, type: dir}
  - {src: copyright, dst: /usr/share/doc/paxos/copyright}
  - {src: THIRD-PARTY-LICENCES, dst: /usr/share/doc/paxos/THIRD-PARTY-LICENCES}
  - {src: changelog.gz, dst: /usr/share/doc/paxos/changelog.gz}
  - {src: changelog.Debian.gz, dst: /usr/share/doc/paxos/changelog.Debian.gz, packager: deb}
  - {src: linux/lintian-overrides, dst: /usr/share/lintian/overrides/paxos, packager: deb}
