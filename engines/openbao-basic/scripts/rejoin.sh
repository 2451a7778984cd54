#!/bin/sh
# Waits until this pod is unsealed and has caught up. The first run fails early, so that `guardian status` says what is missing.
# Later ones wait longer, so that an update goes on as soon as somebody has unsealed the pod.
set -eu
. ./client.sh
. ./caught-up.sh
mark=${GUARDIAN_DIR:-/guardian}/rejoin-has-failed
if [ -e "$mark" ]; then patience=3000; else patience=30; fi
end=$(($(date +%s) + patience))
until has_caught_up; do
  [ "$(date +%s)" -lt $end ] || { touch "$mark"; fail "$obstacle"; }
  sleep 2
done
rm -f "$mark"
