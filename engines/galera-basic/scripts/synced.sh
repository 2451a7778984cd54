#!/bin/sh
# Ends when this member is synced in the primary component. Galera joins by itself, so this changes only a member that has
# started a second cluster: that one rejects all queries until it restarts, because its writes would never reach the others.
# If the member stays outside of the cluster for two minutes, it fails, so that the history has the reason, and the guardian runs it again.
set -eu
. ./status.sh

. ../../mysql-basic/scripts/server.sh

# A start script that takes a new volume for a new installation starts a second cluster, in which this member is synced, too.
is_alone() { [ "$(field wsrep_cluster_size)" = 1 ] && [ -n "$GUARDIAN_READY_PEERS" ]; }

# Succeeds if another pod is in a primary component of several members. Two single members cannot tell which of them is the wrong one.
has_other_cluster() {
  for peer in $GUARDIAN_READY_PEERS; do
    (status=$(remote "$peer" --execute="show global status like 'wsrep\_cluster\_%'" 2> /dev/null) && has_quorum &&
      [ "$(field wsrep_cluster_size)" -gt 1 ]) && return 0
  done
  return 1
}

# The size is read again, because this member may have been the first one of the other pods' cluster.
reject_clients_if_second_cluster() {
  has_other_cluster && read_status && is_alone || return 0
  sql 'set global wsrep_reject_queries = ALL'
  fail "$GUARDIAN_POD has started a second cluster beside that of the other pods, so it now rejects all queries. A join discards its data, so first find out which side has the right rows. To dump this one, keep clients away, and run SET GLOBAL wsrep_reject_queries = NONE in it. Then make its start script join the others, and delete the pod."
}

since=''
# During a state transfer, the server does not answer.
while wait_for_server; do
  now=$(date +%s)
  if ! read_status || ! has_quorum; then
    problem="$GUARDIAN_POD is not in a primary component. Bring the other pods back: guardian status shows them."
  elif is_alone; then
    reject_clients_if_second_cluster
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
