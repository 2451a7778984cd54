#!/bin/bash
# Checks what this policy assumes, and changes nothing.
set -eu
. ./client.sh
. ./shards.sh
. ../../shared/findings.sh

check_copies() {
  local shard alone=()
  for shard in "${own[@]}"; do
    if [ "${started[$shard]:-0}" -le 1 ]; then alone+=("$shard"); fi
  done
  if [ "$data_nodes" = 1 ]; then
    warning "The cluster has one data node, so all indexes are unavailable while it restarts. [one-data-node]"
  elif [ ${#alone[@]} != 0 ]; then
    warning "This node has the only copy of $(some "${alone[@]}"), which an update makes unavailable. Give these indexes a replica. [too-few-copies]"
  else
    ok "Each shard of this node has a copy on another one."
  fi
}

command -v curl > /dev/null || last_error "The image has no curl, which the hooks need. [not-checked]"
connect || last_error "$problem. [not-checked]"
ok "The hooks reach OpenSearch at $scheme://$host:${HOOK_PORT:-9200}."
[ "$node" = "$GUARDIAN_POD" ] || warning "The node is named $node, so a scale-in cannot move its shards away. Set node.name to the name of the pod. [node-name-differs]"
{ read_health && read_shards "$node"; } || last_error "$problem. [not-checked]"
check_copies
ask GET '_nodes/_local/stats/fs?filter_path=nodes.*.fs.data.path' || last_error "$problem. [not-checked]"
check_volume "The data" "$(value path)"
