# shellcheck shell=bash disable=SC2034,SC2154 # It shares its variables with client.sh and the including scripts.
# Reads where the copies of each shard are.

# Sets `data_nodes`, and `is_recovering` to whether OpenSearch is about to restore a missing copy.
read_health() {
  ask GET '_cluster/health?wait_for_events=languid&timeout=5s&cluster_manager_timeout=5s' || return 1
  data_nodes=$(value number_of_data_nodes) is_recovering=true
  [ "$(value initializing_shards)$(value delayed_unassigned_shards)$(value number_of_in_flight_fetch)" != 000 ] || is_recovering=false
}

# read_shards NODE counts the `started` and the `missing` copies of each shard, and lists those on this node in `own`. A shard is named INDEX/NUMBER.
read_shards() {
  local index number state holder
  declare -gA started=() missing=()
  own=()
  seconds=60 ask GET '_cat/shards?h=index,shard,state,node' || return 1
  while read -r index number state holder _; do
    case $state in
      STARTED | RELOCATING) started[$index/$number]=$((${started[$index/$number]:-0} + 1));;
      INITIALIZING | UNASSIGNED) missing[$index/$number]=1;;
    esac
    if [ "$holder" = "$1" ]; then own+=("$index/$number"); fi
  done <<< "$answer"
}

# some SHARD... names the first few shards.
some() {
  if [ $# -le 3 ]; then echo "$*"; else echo "${*:1:3} and $(($# - 3)) more"; fi
}
