#!/bin/sh
# Checks what this policy assumes, and changes nothing.
set -eu
. ../../redis/scripts/client.sh
. ./checks.sh
. ./needs-replica.sh
. ./slots.sh

# Sentinel keeps a named connection to each server that it watches.
check_who_elects() {
  if [ "$(field cluster_enabled "$info")" = 1 ]; then
    case $(cli cluster info 2>&1) in
    *cluster_state:ok*)
      unserved=$(report_unserved_slots)
      echo "${unserved:-ok: Redis Cluster chooses the primaries, and serves all slots.}";;
    *) echo "error: Redis Cluster is down, or this pod is not part of it, so an update would stop here. CLUSTER NODES shows which nodes it misses. [cluster-down]";;
    esac
  elif cli client list type pubsub 2> /dev/null | grep -q ' name=sentinel-'; then
    echo "error: Sentinel watches this server, and this policy would stop the primary without asking it. Use the policy redis-sentinel. [other-manager]"
  else
    echo "ok: Neither Sentinel nor Redis Cluster moves the primary."
  fi
}

check_folder
check_login
check_persistence
check_replication
check_needed_replicas
check_who_elects
