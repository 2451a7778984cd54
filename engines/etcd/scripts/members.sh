# shellcheck shell=sh
peer_url=$ETCD_INITIAL_ADVERTISE_PEER_URLS

# own_id MEMBER_LIST [IS_LEARNER] prints the id of the member with this pod's peer URL or name. A member that has never started has no name. The
# columns of `etcdctl member list` are the id, the status, the name, the peer URLs, the client URLs, and whether the member is a learner.
own_id() {
  echo "$1" | awk -F', ' -v url="$peer_url" -v name="$ETCD_NAME" -v learner="${2:-}" \
    '($4 == url || $3 == name) && (learner == "" || $6 == learner) { print $1; exit }'
}

# Succeeds if the guardian knows that every other pod has a volume without a member's data.
is_last_member_with_data() {
  [ "$GUARDIAN_DATA" = member ] && [ -n "$GUARDIAN_PEERS" ] && [ "$GUARDIAN_NEW_PEERS" = "$GUARDIAN_PEERS" ]
}

# restore_as_only_member FOLDER SNAPSHOT [FLAGS] creates a data folder for a new cluster that consists of this pod.
restore_as_only_member() {
  target=$1
  shift
  # Since etcd 3.6, only etcdutl can restore a snapshot.
  if command -v etcdutl > /dev/null; then tool=etcdutl; else tool=etcdctl; fi
  rm -rf "$target"
  "$tool" snapshot restore "$@" --data-dir "$target" --name "$ETCD_NAME" \
    --initial-cluster "$ETCD_NAME=$peer_url" --initial-advertise-peer-urls "$peer_url"
}

# wait_at_most SECONDS sets the deadline of pause_or_fail.
wait_at_most() {
  deadline=$(($(date +%s) + $1))
}

# pause_or_fail MESSAGE waits for a second, or ends the script if the deadline has passed.
pause_or_fail() {
  [ "$(date +%s)" -lt "$deadline" ] || fail "$*"
  sleep 1
}
