#!/bin/bash
# Writes the configuration before ZooKeeper starts. A member keeps its data and its vote, the first pod of a new ensemble is its only voter, and every
# other pod starts as an observer. Data is deleted only after an ensemble with a quorum has confirmed that this pod is not a member.
set -eu
. ./client.sh
. ./members.sh

: "${CLIENT_SERVICE:=zookeeper-client}"
settings=/config/zoo.cfg
list=$(current_list)

may_create_the_ensemble() {
  [ "$GUARDIAN_ORDINAL" = "${GUARDIAN_FIRST_ORDINAL:-0}" ] && [ -z "$GUARDIAN_READY_PEERS" ]
}

is_voter_with_data() {
  has_data && is_listed_as participant "$list"
}

# `guardian adopt` can declare a volume to be a member's before its observer has started for the first time.
has_not_started_as_observer() {
  is_listed_as observer "$initial_list" && [ "${list:-$initial_list}" = "$initial_list" ]
}

# write_initial_list MEMBERS
write_initial_list() {
  mkdir -p "$data"
  echo "$server_id" > "$data/myid"
  echo "$1" > "$initial_list"
  list=$initial_list
}

# The data stays. The member lists of a restored copy name the servers of the original, which this pod would contact.
create_the_ensemble() {
  rm -f "$data"/zoo.cfg.dynamic*
  write_initial_list "$server:participant;$client_port"
}

# Old transaction logs outside of the data folder would be replayed over the copy.
require_no_logs_elsewhere() {
  local logs
  logs=$(sed -n 's/^dataLogDir=//p' "$settings")
  if [[ -n $logs && $logs/ != "$data"/* ]] && compgen -G "$logs/version-2/log.*" > /dev/null; then
    fail "$GUARDIAN_POD has to copy the data again, but dataLogDir ($logs) has old transaction logs, which this policy does not delete." \
      "Nothing was changed. If the other members have a quorum, delete the PVCs and the pod."
  fi
}

# A server that has lost transactions must not vote under its old id: it could elect a leader that lacks acknowledged writes. So it is removed, and
# starts as an observer, which copies all data.
join_as_observer() {
  local advice="Look at the other pods with: guardian status -n $GUARDIAN_NAMESPACE $GUARDIAN_SET."
  if [ -n "$GUARDIAN_READY_PEERS" ]; then
    advice="These pods are ready: $GUARDIAN_READY_PEERS. Check that a NetworkPolicy or a service mesh lets init containers reach"
    advice+=" $CLIENT_SERVICE:$client_port, and that zkCli.sh may run reconfig."
  elif [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = copy/exists ]; then
    advice="This volume was restored, and may lack acknowledged writes. If the others cannot get a quorum without it, accept that loss with:"
    advice+=" guardian adopt -n $GUARDIAN_NAMESPACE $GUARDIAN_SET --bootstrapped."
  fi
  require_no_logs_elsewhere
  echo "Waiting until the ensemble has a quorum without $GUARDIAN_POD."
  wait_at_most 240
  until remove_member "$CLIENT_SERVICE" "$server_id"; do
    pause_or_fail "$GUARDIAN_POD cannot join, because no ensemble has confirmed that it has a quorum without this pod. Nothing was deleted. $advice"
  done
  rm -rf "$data"
  write_initial_list "$members"$'\n'"$server:observer;$client_port"
}

# The volume is a member's, or the guardian cannot tell.
continue_with_the_data() {
  if is_voter_with_data; then return; fi
  if ! is_listed_as "" "$initial_list"; then
    fail "The data in $data was not set up by this script for $GUARDIAN_POD. Nothing was changed. Copy its znodes into an ensemble that this policy" \
      "has created. If the other members have all data, delete the PVC and the pod instead."
  fi
  if ! grep -qs '^server\.' "$list"; then
    fail "Cannot read the member list \"$list\" that $data/zoo.cfg should name, so it is unknown whether $GUARDIAN_POD votes. Nothing was changed." \
      "Check the volume and its permissions. If the other members have a quorum, you can delete the PVC and the pod: it then joins again."
  fi
  # Its own member list says that it has no vote.
  join_as_observer
}

dns_has_an_address_of_this_pod() {
  local in_dns address
  in_dns=$(getent hosts "$GUARDIAN_POD.$GUARDIAN_SERVICE" | cut -d' ' -f1)
  for address in $(hostname -i); do
    if grep -qxF "$address" <<< "$in_dns"; then return 0; fi
  done
  return 1
}

[ -r "$settings" ] || fail "Cannot read $settings. Mount a ConfigMap with ZooKeeper's settings there, as in examples/zookeeper."

case $GUARDIAN_DATA/$GUARDIAN_CLUSTER in
  member/*)
    if has_data; then
      continue_with_the_data
    elif has_not_started_as_observer; then
      join_as_observer
    else
      fail "$data/version-2 has no snapshot and no transaction log, although this volume should hold the data of a member. ZooKeeper is not started," \
        "because it would be empty. Check the volume mount. If the data is really lost, delete the PVC and the pod $GUARDIAN_POD: it then joins again."
    fi;;
  unknown/*)
    if has_data; then continue_with_the_data; else join_as_observer; fi;;
  left/* | copy/exists)
    join_as_observer;;
  *)
    if is_voter_with_data; then
      echo "$GUARDIAN_POD has data and a vote already."
    elif may_create_the_ensemble && [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" = new/new ]; then
      create_the_ensemble
    elif may_create_the_ensemble && [ "$GUARDIAN_DATA" = copy ]; then
      has_data || fail "The restored volume of $GUARDIAN_POD has no data in $data/version-2. No ensemble is created, because the other pods would" \
        "replace their data by an empty copy. Restore this volume from the snapshot of another member."
      create_the_ensemble
    else
      join_as_observer
    fi;;
esac

# ZooKeeper resolves its own name once, and tells the others that address. If it is still that of the previous pod, they can never answer.
wait_at_most 120
until dns_has_an_address_of_this_pod; do
  pause_or_fail "$GUARDIAN_POD.$GUARDIAN_SERVICE does not resolve to an address of this pod. Check that the Service $GUARDIAN_SERVICE has" \
    "publishNotReadyAddresses: true, and that a NetworkPolicy or a service mesh lets init containers reach DNS."
done

{
  cat "$settings"
  # The settings may lack a final line break.
  [ -z "$(tail -c 1 "$settings")" ] || echo
  echo "dynamicConfigFile=$list"
} > "$data/zoo.cfg.new"
mv "$data/zoo.cfg.new" "$data/zoo.cfg"
