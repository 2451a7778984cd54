#!/bin/sh
# Prepares the data folder before etcd starts. A member keeps its data, the first pod of a new cluster bootstraps, and every other pod joins as a
# learner. Data is deleted only after the other members have shown that they have a quorum without this pod.
set -eu
. ./client.sh
. ./members.sh

data=${ETCD_DATA_DIR%/}
backend=$data/member/snap/db
# A learner copies into this folder. While it exists, this pod has begun to join and has not finished.
joining=$data.new
# This folder holds a complete restore that has yet to replace the data folder.
restored=$data.own
log=/guardian/etcd-learner.log

has_files() {
  for file in "$data"/*; do
    if [ -e "$file" ] && [ "$file" != "$data/lost+found" ]; then return 0; fi
  done
  return 1
}

# Without a write-ahead log, etcd would bootstrap a new cluster.
has_wal() {
  for file in "${ETCD_WAL_DIR:-$data/member/wal}"/*.wal; do
    if [ -e "$file" ]; then return 0; fi
  done
  return 1
}

# The backend contains the member list, so the data of another cluster lacks the peer URL of this pod.
is_of_another_cluster() {
  grep -qF "$peer_url" "$backend" && result=0 || result=$?
  [ "$result" -le 1 ] || fail "Cannot read $backend, so it is unknown to which cluster the data belongs. Nothing was changed. Check the volume and its permissions."
  [ "$result" = 1 ]
}

may_create_the_cluster() {
  [ "$GUARDIAN_ORDINAL" = "${GUARDIAN_FIRST_ORDINAL:-0}" ] && [ -z "$GUARDIAN_READY_PEERS" ]
}

# A learner's cluster no longer lists it if the last voting member has formed a new cluster meanwhile.
was_dropped_by_the_cluster() {
  has_quorum ask_hosts "$GUARDIAN_PEERS" && is_missing_from_the_member_list
}

is_missing_from_the_member_list() {
  members=$(ask_hosts "$GUARDIAN_PEERS" member list) && [ -z "$(own_id "$members")" ]
}

require_a_folder_that_can_be_renamed() {
  if [ -d "$data" ] && [ "$(stat -c %d "$data")" != "$(stat -c %d "$data/..")" ]; then
    fail "ETCD_DATA_DIR ($data) is the mount point of the volume, but this policy has to rename that folder. Nothing was changed." \
      "Set it to a folder below the mount point, and move the folder \"member\" of each existing member there while its etcd is stopped."
  fi
  [ -z "${ETCD_WAL_DIR:-}" ] || fail "ETCD_WAL_DIR is set, but this policy can only add members whose write-ahead log is in $data. Nothing was changed."
}

# The folder is renamed first, so that an interruption leaves no partial data folder.
delete_the_data() {
  rm -rf "$data.old"
  if [ -e "$data" ]; then mv "$data" "$data.old"; fi
  rm -rf "$data.old"
}

put_the_restore_in_place() {
  delete_the_data
  mv "$restored" "$data"
}

start_with_the_data() {
  has_wal || fail "$data has no write-ahead log, although this volume should hold the data of a member. etcd is not started, because it would" \
    "be empty. Check ETCD_DATA_DIR and the volume mount. If the data is really lost, delete the PVC and the pod $GUARDIAN_POD: it then joins again."
  rm -rf "$joining"
}

let_etcd_bootstrap() {
  require_a_folder_that_can_be_renamed
  initial=${ETCD_INITIAL_CLUSTER:-$ETCD_NAME=$peer_url}
  if [ "${initial%%=*}" != "$ETCD_NAME" ] || [ "${initial#*,}" != "$initial" ]; then
    fail "ETCD_INITIAL_CLUSTER is $initial, but the first pod creates the cluster alone, and the policy adds the others. Set it to $ETCD_NAME=$peer_url."
  fi
}

# Restored data names the members of the original cluster, which this pod would contact. The backend has everything that was written until
# 100 ms before the volume snapshot.
create_a_cluster_from_the_data() {
  require_a_folder_that_can_be_renamed
  restore_as_only_member "$restored.new" "$backend" --skip-hash-check
  mv "$restored.new" "$restored"
  put_the_restore_in_place
}

wait_for_a_quorum_of_the_others() {
  advice="Look at the other pods with: guardian status -n $GUARDIAN_NAMESPACE $GUARDIAN_SET."
  if [ -n "$GUARDIAN_READY_PEERS" ]; then
    advice="These pods are ready: $GUARDIAN_READY_PEERS. Check that a NetworkPolicy or a service mesh lets init containers reach their port $client_port."
  elif [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ]; then
    advice="This volume was restored, and may lack acknowledged writes. If the others cannot get a quorum without it, accept that loss with:"
    advice="$advice guardian adopt -n $GUARDIAN_NAMESPACE $GUARDIAN_SET --bootstrapped."
  fi
  echo "Waiting until the other members have a quorum."
  wait_at_most 180
  until has_quorum ask_hosts "$GUARDIAN_PEERS"; do
    pause_or_fail "$GUARDIAN_POD cannot join, because no other member answers with a quorum. Nothing was deleted. $advice"
  done
}

# The previous member of this pod is removed, because a member that has lost its Raft log must not vote again. The new one is a learner, so
# that the quorum does not depend on it before it has the data.
register_as_learner() {
  members=$(ask_hosts "$GUARDIAN_PEERS" member list) || return 1
  previous=$(own_id "$members")
  if [ -n "$previous" ]; then ask_hosts "$GUARDIAN_PEERS" member remove "$previous" || return 1; fi
  added=$(ask_hosts "$GUARDIAN_PEERS" member add "$ETCD_NAME" --learner --peer-urls="$peer_url") || return 1
  initial_cluster=$(echo "$added" | sed -n 's/^ETCD_INITIAL_CLUSTER="\(.*\)"$/\1/p')
}

# Once etcd has run as this member, its data says so, and the ETCD_INITIAL_ variables of the StatefulSet are ignored.
copy_as_learner() {
  ETCD_DATA_DIR=$joining ETCD_INITIAL_CLUSTER=$initial_cluster ETCD_INITIAL_CLUSTER_STATE=existing \
    ETCD_LISTEN_CLIENT_URLS="http://127.0.0.1:$client_port" etcd > "$log" 2>&1 &
  learner=$!
  until ask_local endpoint status; do
    if ! kill -0 "$learner" 2> /dev/null; then
      tail -n 30 "$log" >&2
      fail "etcd has ended while it joined as a learner. The end of its log is above. Check that its version fits that of the cluster."
    fi
    if is_missing_from_the_member_list; then fail "The cluster no longer lists the learner $ETCD_NAME. The next attempt adds it again."; fi
    sleep 1
  done
  kill "$learner"
  wait "$learner" || true
}

join_the_cluster() {
  [ -n "$GUARDIAN_PEERS" ] || fail "$GUARDIAN_POD has to join a cluster, but the other members are not known yet. Check that the guardian's" \
    "controller runs, and that the StatefulSet has other pods. The kubelet tries again."
  require_a_folder_that_can_be_renamed
  mkdir -p "$joining"
  wait_for_a_quorum_of_the_others
  delete_the_data
  rm -rf "$joining"
  mkdir -m 700 "$joining"
  wait_at_most 240
  until register_as_learner; do
    pause_or_fail "The cluster does not accept $ETCD_NAME as a learner. etcd accepts one learner at a time, and only while all members are" \
      "connected: look at etcdctl member list in another pod."
  done
  copy_as_learner
  mv "$joining" "$data"
}

# `guardian adopt` can declare a volume to be a member's while its pod is still joining.
has_not_finished_joining() {
  [ -d "$joining" ] && { ! has_files || is_of_another_cluster; }
}

if [ -d "$restored" ]; then put_the_restore_in_place; fi

state=$GUARDIAN_DATA/$GUARDIAN_CLUSTER
if [ "$GUARDIAN_DATA" = member ]; then
  if has_not_finished_joining; then join_the_cluster; else start_with_the_data; fi
elif ! has_files; then
  if [ "$state" = new/new ] && may_create_the_cluster; then let_etcd_bootstrap; else join_the_cluster; fi
elif [ "$GUARDIAN_DATA" = left ] || [ "$state" = copy/exists ]; then
  # A restored member has forgotten writes that it has acknowledged, so its vote could elect a leader that lacks them.
  join_the_cluster
elif is_of_another_cluster; then
  case $state in
    unknown/*) fail "$data holds the data of another cluster, and the guardian has not said yet what becomes of it." \
      "See: guardian status -n $GUARDIAN_NAMESPACE $GUARDIAN_SET";;
    new/new | copy/unknown) if may_create_the_cluster; then create_a_cluster_from_the_data; else join_the_cluster; fi;;
    *) join_the_cluster;;
  esac
elif [ "$GUARDIAN_DATA" = new ] && was_dropped_by_the_cluster; then
  join_the_cluster
else
  start_with_the_data
fi
