#!/bin/sh
# Runs in a primary. Redis checks SETRANGE like every write, but an empty value creates and changes no key.
set -eu
. ../../redis/scripts/client.sh
if error=$(cli -c setrange stateful-guardian:write-check 0 "" 2>&1); then exit 0; fi
case $error in
*NOREPLICAS*) fail "Redis has fewer connected replicas than min-replicas-to-write (NOREPLICAS)";;
*MISCONF*) fail "Redis cannot save its data (MISCONF). Check the free space and the permissions of its volume";;
*OOM*) fail "Redis has reached maxmemory, and may evict no key (OOM)";;
*CLUSTERDOWN*) fail "Redis Cluster has no primary for some of its slots (CLUSTERDOWN)";;
*NOAUTH*) fail "$NO_LOGIN";;
*) fail "Redis refuses a write: $error";;
esac
