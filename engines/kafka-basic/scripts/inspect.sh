#!/bin/bash
# Prints whether this broker has partitions, which a scale-in would take away. Each one is a folder, so this needs no connection.
set -eu
. ./server.sh
. ../../shared/stop-signal.sh

has_partitions() {
  local folder partition
  for folder in "${log_folders[@]}"; do
    for partition in "$folder"/*-[0-9]*/; do
      # A partition that has moved away gets a suffix until it is deleted.
      if [[ -d $partition && $partition =~ -[0-9]+/$ && $partition != */__cluster_metadata-0/ ]]; then return 0; fi
    done
  done
  return 1
}

find_server || exit 0
echo 'ok: Kafka runs.'
report_stop_signal java
if has_partitions; then echo 'shard: it has partitions of Kafka'; fi
