#!/bin/bash
# Waits until this member serves clients, which it does only after it has all transactions of the leader.
set -eu
. ./client.sh
. ../../shared/waiting.sh

end_if_single_pod
while true; do
  if ! find_server; then
    report "Waiting for ZooKeeper to start."
  elif ! read_status; then
    report "Waiting for ZooKeeper to answer on port $port.$(tls_advice)"
  elif serves; then
    exit 0
  else
    report "Waiting for $GUARDIAN_POD to synchronize with a leader, which needs a majority of the members."
  fi
  sleep 1
done
