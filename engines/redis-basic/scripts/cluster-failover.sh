#!/bin/sh
# Runs before a pod stops. In a primary of Redis Cluster, it asks a replica to take over, so that the shard is not down until the
# others notice. Redis pauses the clients until that replica has all data. Everywhere else, this script does nothing.
set -eu
. ../../redis/scripts/client.sh
nodes=$(cli cluster nodes 2> /dev/null) || exit 0
own=$(echo "$nodes" | awk '$3 ~ "myself,master" { print $1 }')
replicas=$(echo "$nodes" | awk -v own="$own" '$4 == own && $3 !~ "fail|noaddr" && $8 == "connected" { sub("@.*", "", $2); print $2 }')
[ -n "$replicas" ] || exit 0

# shellcheck disable=SC2086 # REDIS_CLI has options.
ask_replica() { timeout 1 $REDIS_CLI -e -h "${replica%:*}" -p "${replica##*:}" "$@" 2> /dev/null; }

for replica in $replicas; do
  [ "$(field master_link_status "$(ask_replica info replication)")" = up ] || continue
  ask_replica cluster failover > /dev/null || continue
  # Redis gives up after five seconds.
  end=$(($(date +%s) + 6))
  until [ "$(field role "$(cli info replication)")" = slave ]; do
    [ "$(date +%s)" -lt $end ] || fail "The replica $replica has not taken over, so Redis Cluster will elect one after cluster-node-timeout"
    sleep 0.1
  done
  exit 0
done
fail "No replica of this shard is in sync, so the shard is down until this pod is back"
