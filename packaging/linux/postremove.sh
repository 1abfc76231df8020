#!/bin/sh
# Even a purge keeps the connectors' files, the audit log, and the user who owns them.
set -e

if [ "$1" = purge ]; then
  rm -f /etc/troupe/users.yaml
fi
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
fi
