#!/bin/sh
# For deb and rpm. A first installation starts nothing, because the machine has no settings yet.
set -e

systemd-sysusers paxos.conf
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload
systemctl try-restart paxos-archive.service

state() { systemctl show --property=ActiveState --value paxos.service; }

# A machine that waits for its quorum is "activating", and try-restart would leave it on the old program.
case $(state) in
  active | activating) ;;
  *) exit 0 ;;
esac

# The job of a restart ends after two minutes. Wait eight more; after that the machine keeps running.
systemctl restart paxos.service || for _ in $(seq 480); do
  [ "$(state)" = activating ] || break
  sleep 1
done
if [ "$(state)" != active ]; then
  echo 'paxos is not ready: see "systemctl status paxos" before you upgrade another machine' >&2
  exit 1
fi
