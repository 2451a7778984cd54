#!/bin/sh
# Runs before the server starts. If this pod was the primary and has lost its data, its replicas would copy the empty data set as
# soon as it answers. So it starts only once another pod has taken over, and they replicate that one.
set -eu
. ../../redis/scripts/client.sh
. ../../redis/scripts/primary.sh
. ../../redis/scripts/followers.sh
. ./first-pod.sh
if has_current_data; then protect_newer_data; exit 0; fi
find_followers
if $has_copy && [ -z "$primary" ]; then
  fail "This pod was the primary, and would start without its data: another one has to take over first. If no failover comes, run \`replicaof no one\` in the replica with the newest data"
fi
redirect_followers
