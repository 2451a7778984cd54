#!/bin/bash
# Prints the metric kafka_under_replicated_partitions.
set -euo pipefail
. ./client.sh

require_server
if is_broker; then
  choose_listener || fail "$no_listener"
  read_metadata || fail "$(explain $?)"
  query 'is_under_replicated && leader == me { total++ } END { print total + 0 }'
else
  echo 0
fi
