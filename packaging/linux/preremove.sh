#!/bin/sh
set -e

# dpkg passes "remove" and rpm 0 for a removal. An upgrade leaves the worker running.
case $1 in
remove | 0)
  if [ -d /run/systemd/system ]; then
    systemctl disable --now troupe.service
  fi
  ;;
esac
