#!/bin/bash
# Moves the shards and the vote of a node to the others, before a scale-in removes its pod.
set -eu
. ./client.sh
. ./shards.sh
. ./exclusion.sh

# A shard that every other data node has already cannot move, and need not.
has_moved_shards() {
  local shard left=()
  exclude "$GUARDIAN_ABOUT" && read_health && read_shards "$GUARDIAN_ABOUT" || return 1
  for shard in "${own[@]}"; do
    if [ "$data_nodes" = 1 ] || [ "${started[$shard]:-0}" -lt "$data_nodes" ]; then left+=("$shard"); fi
  done
  problem="$GUARDIAN_ABOUT still has $(some "${left[@]}"). If they do not move, GET _cluster/allocation/explain says why"
  [ ${#left[@]} = 0 ]
}

# A node that is down may have the last copy of a shard, and its volume may be deleted with its pod.
has_no_lost_shard() {
  local shard lost=()
  for shard in "${!missing[@]}"; do
    [ -n "${started[$shard]:-}" ] || lost+=("$shard")
  done
  problem="No running node has $(some "${lost[@]}"). Start $GUARDIAN_ABOUT, which may have them, or delete these indexes"
  [ ${#lost[@]} = 0 ] || [ "$GUARDIAN_ABOUT" = "$node" ]
}

has_left() {
  connect || return 1
  [[ $GUARDIAN_ABOUT != "$GUARDIAN_POD" || $node = "$GUARDIAN_POD" ]] || fail "The node in $GUARDIAN_POD is named $node. Set node.name to the name of the pod."
  has_moved_shards && has_no_lost_shard && seconds=35 ask POST "_cluster/voting_config_exclusions?node_names=$GUARDIAN_ABOUT"
}

wait_until has_left
[ ${#own[@]} = 0 ] || echo "Warning: too few nodes remain for the replicas of $(some "${own[@]}"). Lower their number_of_replicas."
