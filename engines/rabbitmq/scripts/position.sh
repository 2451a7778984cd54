#!/bin/sh
# Prints how new the metadata of this node is. The node that stopped last knows everything that was declared, and it saw the fewest nodes running.
# A node that should have data and cannot tell fails, so that it counts as missing and not as empty.
set -eu
. ./client.sh

running=$node_folder/nodes_running_at_shutdown

# The file has an Erlang list of node names. A power cut can leave it empty.
if grep -qs ']' "$running"; then
  echo "rabbitmq -$(grep -o @ "$running" | wc -l)"
elif uses_mnesia; then
  fail "$running is missing or incomplete, so it is unknown when this node stopped. Check the volume and its permissions."
elif [ "$GUARDIAN_DATA" = member ] && ! has_data && [ ! -d "${RABBITMQ_MNESIA_BASE%/}.new" ]; then
  fail "$node_folder is empty or missing, although this volume should hold the data of a member. Check RABBITMQ_MNESIA_BASE and the volume mount."
else
  # It has no data, or it uses Khepri and starts without being chosen.
  echo none
fi
