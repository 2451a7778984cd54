#!/bin/sh
# Runs in the primary. It overwrites a heartbeat in the hash `guardian`, which also names the primary, and creates no other key.
set -eu
. ./client.sh
info=$(cli info replication 2>&1) || fail "Redis does not answer: $info"
last=$(cli hget guardian beat 2>&1) || fail "Redis does not answer: $last"
# The heartbeat never goes back, even if the clock of a new primary is behind.
now=$(date +%s)
if [ "$now" -le "${last:-0}" ]; then now=$((last + 1)); fi
if error=$(cli hset guardian beat "$now" replid "$(field master_replid "$info")" offset "$(field master_repl_offset "$info")" 2>&1); then exit 0; fi
case $error in
*NOREPLICAS*) fail "no replica is connected and up to date (NOREPLICAS). To reconnect one, run: guardian run -n $GUARDIAN_NAMESPACE $GUARDIAN_SET rejoin --pod POD";;
*"No space left"*) fail "Redis cannot save its data: No space left on device (MISCONF). Enlarge the pod's PVC";;
*MISCONF*) fail "Redis cannot save its data (MISCONF). Check the free space and the permissions of its volume";;
*OOM*) fail "Redis has reached maxmemory, and may evict no key (OOM)";;
*) fail "Redis refuses a write: $error";;
esac
