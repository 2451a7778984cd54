#!/bin/sh
# Runs in the primary before its pod goes. Writes stop until a standby has all WAL and is promoted.
set -eu
: "${PRIMARY_SERVICE:=postgres-primary}"
. ./client.sh
. ./clients.sh
. ./switchover.sh
[ "$GUARDIAN_REASON" = Shutdown ] || switch_over
