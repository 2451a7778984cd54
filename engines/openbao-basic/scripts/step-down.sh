#!/bin/sh
# Runs before a pod is updated. The active server steps down, if the container has a token that allows it. Otherwise a standby
# takes over when it stops, so nothing here holds up the update.
set -eu
. ./client.sh
LATER="so a standby takes over only when this server stops"
[ -n "$GUARDIAN_READY_PEERS" ] && read_state && [ "$role" = active ] && [ "$(value ha_enabled "$state")" = true ] || exit 0
find_token || { echo "The container has no token, $LATER"; exit 0; }
if ! answer=$(BAO_CLIENT_TIMEOUT=10 VAULT_CLIENT_TIMEOUT=10 cli "$own_url" operator step-down 2>&1); then
  echo "$answer"
  echo "The request to step down has failed, $LATER. The token needs update and sudo on sys/step-down"
  exit 0
fi
end=$(($(date +%s) + 30))
until read_state && [ "$role" = standby ] && [ -n "$(value leader_address "$state")" ]; do
  [ "$(date +%s)" -lt $end ] || fail "No other server has become active. Check that the standbys are unsealed, and voters of Raft"
  sleep 0.5
done
echo "$(value leader_address "$state") is active now"
