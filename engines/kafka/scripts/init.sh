# shellcheck shell=bash
# shellcheck disable=SC2016,SC2154 # awk reads the quoted programs, and broker.sh includes the files that set the variables.
# The hook `init`. A broker that starts without its data can be elected as a leader, and the other replicas then truncate their logs to match.

# A person creates this file to start an empty broker although the checks cannot pass.
consent=/guardian/start-empty

ordinal_of() {
  local pod=${1%%.*}
  echo "${pod##*-}"
}

# Ends the script if Kafka could elect only this broker for a partition that has other replicas. Kafka 3 keeps the last replica in the ISR.
# With eligible leader replicas, the default since Kafka 4.1, the ISR becomes empty, and the last known leader is elected even without data.
refuse_if_last_in_sync() {
  local found
  found=$(select_from "$1" '
    is_partition && has(replicas, me) && count(replicas) > 1 && shown < 10 {
      if (in_sync == "," me ",") { print "only this broker was in sync with " name; shown++ }
      if (count(in_sync) == 0) { print "no replica is in sync with " name; shown++ }
    }') || exit
  [ -z "$found" ] || fail "$found"$'\n'"$GUARDIAN_POD does not start, because the other replicas could lose their messages to it." \
    "Start all other brokers, and bring back its volume if you can. Otherwise go on with what the others have:" \
    "kafka-leader-election.sh --bootstrap-server 127.0.0.1:$port --election-type unclean --all-topic-partitions"
}

# partition_at_risk METADATA ANSWERING_IDS prints a partition for which no broker that answers is known to be in sync.
# That matters if this broker still counts as in sync, or if its own log is about to be deleted.
partition_at_risk() {
  select_from "$1" '
    is_partition && has(replicas, me) && count(replicas) > 1 && (deletes || has(in_sync, me)) && !found {
      for (i = split(answering, ids, " "); i > 0; i--) if (has(in_sync, ids[i])) next
      print name; found = 1
    }' -v answering="$2" -v deletes="$(has_data && echo 1)"
}

# Succeeds if the cluster can do without the data of this broker, and leaves its metadata in `cluster`. Otherwise `obstacle` says why not.
# Each broker that answers is asked, because one that is cut off from the controllers has outdated metadata.
others_have_the_data() {
  local peer answering=() ids='' partition
  for peer in $GUARDIAN_PEERS; do
    if inspect_broker "$peer"; then
      answering+=("$peer")
      ids+=" $(ordinal_of "$peer")"
    fi
  done
  obstacle="no other broker answers on port $port"
  if [ -n "$GUARDIAN_READY_PEERS" ]; then
    obstacle+=", although some are ready. Check that NetworkPolicies and a service mesh let init containers connect"
  fi
  ((${#answering[@]} > 0)) || return 1
  # Two empty controllers could elect each other, so empty brokers start in the order of their ordinals.
  for peer in $GUARDIAN_NEW_PEERS; do
    obstacle="${peer%%.*} has no data either, and has to start first"
    if (($(ordinal_of "$peer") < GUARDIAN_ORDINAL)) && [[ " ${answering[*]} " != *" $peer "* ]]; then return 1; fi
  done
  for peer in "${answering[@]}"; do
    obstacle="${peer%%.*} did not send its list of partitions"
    cluster=$(metadata "$peer") || return 1
    refuse_if_last_in_sync "$cluster"
    partition=$(partition_at_risk "$cluster" "$ids") || return 1
    obstacle="no broker that answers is in sync with $partition"
    [ -z "$partition" ] || return 1
  done
}

await_others() {
  local advice="Its data is unchanged."
  [ -n "$GUARDIAN_PEERS" ] ||
    fail "$GUARDIAN_POD has no current data in $data_folder, and knows no other broker to ask. Check that the guardian's controller runs."
  if [ "$GUARDIAN_CLUSTER" = unknown ]; then
    advice="If this is a new cluster, say so: guardian adopt -n $GUARDIAN_NAMESPACE $GUARDIAN_SET --new"
  elif ! has_data; then
    advice="If the data of the others is lost for good, start it at the risk of losing every message:"
    advice+=" kubectl -n $GUARDIAN_NAMESPACE exec $GUARDIAN_POD -c guardian-init-hook -- touch $consent"
  fi
  until { [ -e "$consent" ] && ! has_data; } || others_have_the_data; do
    # The hook ends before its timeout, so that the reason is its last line.
    ((SECONDS < 240)) || fail "$GUARDIAN_POD cannot start: $obstacle. $advice"
    report "$GUARDIAN_POD waits: $obstacle. $advice"
    sleep 1
  done
}

# Empties the data folder, except for partitions that have no other replica.
delete_outdated_logs() {
  local only_here entry
  only_here=$(select_from "$cluster" 'is_partition && replicas == "," me "," { printf " %s", name }')
  for entry in "$data_folder"/*; do
    case ${entry##*/} in meta.properties | lost+found) continue;; esac
    if [[ "$only_here " == *" ${entry##*/} "* ]]; then
      echo "Keeping ${entry##*/}, because no other broker has this partition."
    else
      rm -rf "$entry"
    fi
  done
  # This file goes last, so that an interrupted attempt is repeated.
  rm -f "$data_folder/meta.properties"
}

prepare_volume() {
  if has_data; then
    case $GUARDIAN_DATA/$GUARDIAN_CLUSTER in
      left/* | copy/exists)
        require_own_node_id
        await_others
        delete_outdated_logs;;
    esac
    # Any other data is kept. On a volume that counts as new, the broker has run before, and only its `join` has not ended.
    return
  fi
  case $GUARDIAN_DATA/$GUARDIAN_CLUSTER in
    new/new) ;;
    member/*)
      fail "$GUARDIAN_POD is a member of the cluster, but $data_folder has no meta.properties, so it does not start." \
        "If log.dirs is another folder, name it in the policy: with: {dataFolder: FOLDER}." \
        "If the data is lost, delete the PVC and the pod, and the broker copies from the others.";;
    *) await_others;;
  esac
}
