#!/bin/sh
# Waits until this pod has loaded its data and, as a replica, has caught up with its primary.
set -eu
. ../../redis/scripts/client.sh
. ./catch-up.sh

# A former primary of Redis Cluster learns of its successor before it reports the state `ok`, so the state is checked first.
is_back() {
  state=$(cli cluster info 2> /dev/null) || state=''
  case $state in *cluster_state:fail*)
    obstacle="Redis Cluster is down, or this pod is not part of it. CLUSTER NODES shows which nodes it misses"
    return 1;;
  esac
  has_caught_up
}

wait_for_server
wait_until is_back
