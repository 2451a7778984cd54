#!/bin/sh
# Waits until this pod is unsealed and has caught up. The first attempt fails early, so that `guardian status` says what is missing.
# Later ones wait longer, so that an update goes on as soon as somebody has unsealed the pod.
set -eu
. ./client.sh
. ./caught-up.sh
if [ "$GUARDIAN_ATTEMPT" = 1 ]; then patience=30; else patience=3000; fi
end=$(($(date +%s) + patience))
until has_caught_up; do
  [ "$(date +%s)" -lt $end ] || fail "$obstacle"
  sleep 2
done
