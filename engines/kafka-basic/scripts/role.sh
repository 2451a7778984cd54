#!/bin/bash
# Prints `broker`, or `standby` for a server that is only a controller. The active controller adds its epoch: `controller 3`.
# Each KRaft node keeps the result of the last election in a file, so this needs no connection.
set -eu
. ./server.sh

require_server
state=$(cat "$metadata_folder/__cluster_metadata-0/quorum-state" 2> /dev/null) || true
if [[ $state =~ \"leaderId\":${node_id}[,\}] && $state =~ \"leaderEpoch\":([0-9]+) ]]; then
  echo "controller ${BASH_REMATCH[1]}"
elif is_broker; then
  echo broker
else
  echo standby
fi
