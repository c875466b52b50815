#!/bin/sh
# For deb and rpm. A first installation starts nothing, because the machine has no settings yet.
set -e

systemd-sysusers paxos.conf
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  # This returns when the machine is ready again. After the timeout the machine keeps running.
  if ! timeout 600 systemctl try-restart paxos.service; then
    echo 'paxos is not ready: see "systemctl status paxos" before you upgrade another machine' >&2
    exit 1
  fi
fi
