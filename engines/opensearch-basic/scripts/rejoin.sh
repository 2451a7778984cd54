#!/bin/bash
# Waits until this node is in the cluster, and the missing copies of shards are back. Updates and drains of the other pods wait for that.
# It does not wait for the status green, which a cluster with too few nodes or with two versions never reaches.
set -eu
. ./client.sh
. ./shards.sh
. ./exclusion.sh

# OpenSearch copies no shard from a newer node to an older one, so only the rest of the update can bring such a replica back.
has_one_version() {
  ask GET '_cat/nodes?h=version' || return 0
  [ "$(echo "$answer" | sort -u | grep -c .)" = 1 ]
}

has_recovered() {
  local shard alone=()
  connect && readmit "$node" && read_health || return 1
  problem="OpenSearch is still recovering shards. GET _cat/recovery?active_only shows the progress"
  ! $is_recovering && read_shards "$node" || return 1
  for shard in "${!missing[@]}"; do
    if [ "${started[$shard]:-0}" = 1 ]; then alone+=("$shard"); fi
  done
  if [ ${#alone[@]} != 0 ] && [ "$data_nodes" -gt 1 ] && has_one_version; then
    problem="Only one node has $(some "${alone[@]}"), and no replica is being made. GET _cluster/allocation/explain says why"
    return 1
  fi
}

wait_until has_recovered
[ ${#missing[@]} = 0 ] || echo "Warning: OpenSearch cannot assign all copies of $(some "${!missing[@]}")."
