#!/bin/sh
# Ends when this member is synced in the primary component. Galera joins by itself, so this changes nothing.
# If the member stays outside of the cluster for two minutes, it fails, so that the history has the reason, and the guardian runs it again.
set -eu
. ./status.sh

. ../../mysql-basic/scripts/server.sh

# A start script that takes a new volume for a new installation starts a second cluster, in which this member is synced, too.
is_alone() { [ "$(field wsrep_cluster_size)" = 1 ] && [ -n "$GUARDIAN_READY_PEERS" ]; }

since=''
# During a state transfer, the server does not answer.
while wait_for_server; do
  now=$(date +%s)
  if ! read_status || ! has_quorum; then
    problem="$GUARDIAN_POD is not in a primary component. Bring the other pods back: guardian status shows them."
  elif is_alone; then
    problem="$GUARDIAN_POD is the only member of its cluster, although other pods are ready. If it has started a second cluster, keep clients away from it, and make it join the others."
  elif [ "$(field wsrep_local_state_comment)/$(field wsrep_ready)" = Synced/ON ]; then
    echo "This member is synced, in a cluster of $(field wsrep_cluster_size)."
    exit 0
  else
    # It catches up, or is the donor of another member.
    since=$now
  fi
  [ $((now - ${since:=$now})) -lt 120 ] || fail "$problem"
  sleep 1
done
