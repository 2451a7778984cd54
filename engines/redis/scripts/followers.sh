# shellcheck shell=sh
: "${DATA_FOLDER:=/data}"

# A volume that was restored from a snapshot is older than what the replicas have, so its files do not count.
has_current_data() {
  [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" != copy/exists ] || return 1
  for file in "$DATA_FOLDER"/*.rdb "$DATA_FOLDER"/*.aof "$DATA_FOLDER"/appendonlydir; do
    if [ -e "$file" ]; then return; fi
  done
  return 1
}

# Sets `followers` to the pods that take this one for the primary, and `primary` to another pod that is the primary now.
find_followers() {
  primary='' followers='' newest=0 unreachable=''
  for peer in $GUARDIAN_PEERS; do
    pod=${peer%%.*}
    if ! info=$(cli_on "$pod" info 2>&1); then
      case " $GUARDIAN_READY_PEERS " in *" $peer "*) fail "$pod does not answer, and may replicate this pod, which has no data";; esac
      # These errors show that no server runs there. A server that starts later replicates nobody.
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
      case $named/$(field master_host "$info") in "$GUARDIAN_POD"/* | */"$GUARDIAN_POD".*) followers="$followers $pod";; esac
    fi
  done
  if [ -n "$unreachable" ] && [ -z "$primary" ] && [ "$GUARDIAN_CLUSTER" = exists ]; then
    fail "$unreachable cannot be reached, and may replicate this pod, which has no data. With a service mesh, the init container needs the network"
  fi
}

redirect_followers() {
  for pod in $followers; do
    [ "$pod" = "$primary" ] || cli_on "$pod" replicaof "$primary.$GUARDIAN_SERVICE" 6379
  done
}

[ -d "$DATA_FOLDER" ] || fail "There is no folder $DATA_FOLDER. Write the folder of Redis's data as with.dataFolder in the policy"
