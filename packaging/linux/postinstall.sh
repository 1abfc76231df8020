#!/bin/sh
# A new installation does not start the worker, which needs the brokers' addresses first. An upgrade restarts a running
# worker, which drains its tasks to the other nodes.
set -e

# These are not files of the package, so that no upgrade or removal touches them.
for folder in /var/lib/troupe /var/log/troupe; do
  [ -e $folder ] || install -d -m 0750 -o troupe -g troupe $folder
done
# The worker's user may have replaced this folder with a link, which root must not follow.
[ -e /var/lib/troupe/data ] || [ -L /var/lib/troupe/data ] ||
  install -d -m 0750 -o troupe -g troupe /var/lib/troupe/data
[ -e /etc/troupe/users.yaml ] || install -m 0640 -o root -g troupe /dev/null /etc/troupe/users.yaml

if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  systemctl try-restart troupe.service || echo 'The worker did not start again. See: journalctl -u troupe' >&2
fi
