#!/bin/bash
# Prints the metric mongodb_replication_lag_seconds.
set -eu
. ./client.sh

require_hello
if is_standalone || is_true isWritablePrimary || is_true arbiterOnly; then
  echo 0
else
  own=$(last_write) || fail "$GUARDIAN_POD has no oplog yet."
  newest=$(last_write_of_primary) || fail "$GUARDIAN_POD reaches no primary."
  echo $((newest > own ? (newest >> 32) - (own >> 32) : 0))
fi
