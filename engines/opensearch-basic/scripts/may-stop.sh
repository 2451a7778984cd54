#!/bin/bash
# Waits until no other copy of this node's shards is missing, as far as such a copy can exist.
set -eu
. ./client.sh
. ./shards.sh

# A copy that OpenSearch cannot assign, although all nodes are there, is waited for only if this node has the last one.
must_wait_for() {
  local copies=${started[$1]:-0}
  [ -n "${missing[$1]:-}" ] || return 1
  $is_recovering || [ "$data_nodes" -lt "$GUARDIAN_REPLICAS" ] || { [ "$copies" -le 1 ] && [ "$data_nodes" -gt 1 ]; }
}

may_stop() {
  local shard awaited=()
  connect && read_health && read_shards "$node" || return 1
  for shard in "${own[@]}"; do
    if must_wait_for "$shard"; then awaited+=("$shard"); fi
  done
  problem="$node must not stop, because another copy of $(some "${awaited[@]}") is missing. GET _cluster/allocation/explain says why"
  [ ${#awaited[@]} = 0 ]
}

wait_until may_stop
alone=()
for shard in "${own[@]}"; do
  if [ "${started[$shard]:-0}" -le 1 ]; then alone+=("$shard"); fi
done
[ ${#alone[@]} = 0 ] || echo "Warning: $node has the only copy of $(some "${alone[@]}"). These shards are unavailable until it is back."
