# shellcheck shell=sh
# shellcheck disable=SC2154 # The scripts that include this file set these variables.
find_data_folder
# Without the controller, `init` is not told its peers.
peers=$GUARDIAN_PEERS
if [ -z "$GUARDIAN_REPLICAS" ]; then
  for ordinal in 0 1 2 3 4 5 6 7 8; do
    [ "$ordinal" = "$GUARDIAN_ORDINAL" ] || peers="$peers $GUARDIAN_SET-$ordinal.$GUARDIAN_SERVICE"
  done
fi

# A volume that was restored from a snapshot is older than what the replicas have, so its files do not count.
has_current_data() {
  [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" != copy/exists ] || return 1
  # With an append-only file switched on, Redis does not load a snapshot.
  setting_of appendonly
  for file in "$DATA_FOLDER"/*.rdb "$DATA_FOLDER"/*.aof "$DATA_FOLDER"/*/*.aof "$DATA_FOLDER"/appendonlydir; do
    if [ -e "$file" ] && [ "$value/${file##*.}" != yes/rdb ]; then return; fi
  done
  return 1
}

# Sets `followers` to the pods that take this one for the primary, and `primary` to another pod that is the primary now.
# `has_copy` says whether a follower has data. In a new StatefulSet, an empty replica may start before its primary.
find_followers() {
  primary='' followers='' has_copy=false newest=0 unreachable=''
  for peer in $peers; do
    pod=${peer%%.*}
    if ! info=$(cli_on "$pod" info 2>&1); then
      case " $GUARDIAN_READY_PEERS " in *" $peer "*) fail "$pod does not answer, and may replicate this pod, which has no data";; esac
      # These errors show that no server runs there. A server that starts later does not copy an empty one: see `init` and `rejoin`.
      case $info in *"Connection refused"* | *"not known"* | *"does not resolve"*) ;; *) unreachable=$pod;; esac
      continue
    fi
    named=$(cli_on "$pod" hget guardian primary 2> /dev/null) || named=
    epoch=$(cli_on "$pod" hget guardian epoch 2> /dev/null) || epoch=
    # A primary from before a failover does not count.
    if [ "${epoch:-0}" -gt "$newest" ]; then newest=$epoch primary=''; fi
    if is_promoted "$info" || [ "$(field role "$info")/$named" = "master/$pod" ]; then
      if [ "${epoch:-0}" = "$newest" ]; then primary=$pod; fi
    else
      case $named/$(field master_host "$info") in "$GUARDIAN_POD"/* | */"$GUARDIAN_POD".*) followers="$followers $pod";; *) continue;; esac
      # shellcheck disable=SC2034 # Only the policy with a failover reads it.
      case $info in *db[0-9]*:keys=* | *loading:1*) has_copy=true;; esac
    fi
  done
  if [ -n "$unreachable" ] && [ -z "$primary" ] && [ "$GUARDIAN_CLUSTER" = exists ]; then
    fail "$unreachable cannot be reached, and may replicate this pod, which has no data. With a service mesh, the init container needs the network"
  fi
}

redirect_followers() {
  for pod in $followers; do
    [ "$pod" = "$primary" ] || cli_on "$pod" replicaof "$primary.$GUARDIAN_SERVICE" "$REDIS_PORT"
  done
}

[ -d "$DATA_FOLDER" ] || fail "There is no folder $DATA_FOLDER. Write the folder of Redis's data as with.dataFolder in the policy"
# No server runs in this pod yet, so a peer has to show which of the settings are right.
# shellcheck disable=SC2086 # It is a list.
[ -z "$GUARDIAN_READY_PEERS" ] || find_connection $GUARDIAN_READY_PEERS
