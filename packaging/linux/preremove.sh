#!/bin/sh
# The argument is "remove" (deb) or 0 (rpm), unless this is an upgrade. Data, keys and the user always stay.
set -e

case $1 in
  remove | 0)
    systemctl --no-reload disable paxos.service paxos-archive.service
    if [ -d /run/systemd/system ]; then systemctl stop paxos.service paxos-archive.service; fi
    ;;
esac
