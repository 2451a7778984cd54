#!/bin/sh
# Runs in the primary before its pod goes. Writes stop until a standby has all WAL and is promoted.
set -eu
: "${PRIMARY_SERVICE:=postgres-primary}"
. ./client.sh
. ./clients.sh
. ./switchover.sh
if [ "$GUARDIAN_REPLICAS" = 1 ] && [ -z "$GUARDIAN_PEERS" ]; then
  echo "This is the only pod, so it stays the primary."
elif [ "$GUARDIAN_REASON" != Shutdown ]; then
  switch_over
fi
