#!/bin/sh
# Runs in a pod that is new or has come back, in whatever role its start script has given it. It asks all pods who the primary is, and
# replicates the one that is named with the highest epoch. It succeeds once the copy is complete.
set -eu
# The seconds for which the primary may be silent. It may restart at the same moment as this pod.
: "${PRIMARY_WAIT:=40}"
. ./client.sh
. ./position.sh
. ./primary.sh

# The pod that the guardian has last seen as the primary, if it still has its volume.
expected=${GUARDIAN_PRIMARY%%.*}

# Many start scripts make the first pod a master and all others its replicas, whichever pod has the newest data. Until that is known,
# this server neither copies another one nor is copied.
undo_start_script() {
  info=$(cli info) named=$(cli hget guardian primary) was_primary=''
  if [ "$(field role "$info")" = slave ]; then
    source=$(field master_host "$info")
    if [ -z "$named" ] || [ "${source%%.*}" = "$expected" ] || [ "$(field master_link_status "$info")" = up ]; then return; fi
  else
    if is_promoted "$info" || [ "$named" = "$GUARDIAN_POD" ]; then was_primary=yes; fi
    if is_promoted "$info" || [ "$expected" = "$GUARDIAN_POD" ]; then return; fi
    # A member's data without a name is that of a database which has run without the guardian.
    [ -n "$named" ] || [ "$GUARDIAN_DATA" = new ] || return 0
  fi
  hold_back "$GUARDIAN_POD"
}

# Sets `primary` and its epoch `newest`, the pods `with_data`, those that are `promoted`, and one that is `silent`.
ask_all_pods() {
  primary='' newest=0 own_epoch=0 expected_epoch=0 with_data='' promoted='' silent=''
  for pod in $GUARDIAN_POD $GUARDIAN_PEERS; do
    pod=${pod%%.*}
    named=$(cli_on "$pod" hmget guardian primary epoch 2> /dev/null) || { silent=$pod; continue; }
    # shellcheck disable=SC2086 # It has two words, or none.
    set -- $named
    name=${1:-} epoch=${2:-0}
    [ -z "$name" ] || with_data="$with_data $pod"
    # In a restored copy, the data names a pod of the original.
    case $name in "$GUARDIAN_SET"-[0-9]*) ;; *) epoch=0;; esac
    [ "$pod" != "$GUARDIAN_POD" ] || own_epoch=$epoch
    [ "$pod" != "$expected" ] || expected_epoch=$epoch
    if is_promoted "$(cli_on "$pod" info 2> /dev/null)"; then
      promoted="$promoted $pod"
      [ "$name" = "$pod" ] || name=$pod epoch=$((epoch + 1))
    fi
    if [ "$epoch" -gt "$newest" ]; then primary=$name newest=$epoch; fi
  done
}

is_master() { [ "$(cli_on "$1" role 2> /dev/null | head -n 1)" = master ]; }

is_among() { case "$2 " in *" $1 "*) [ -n "$1" ];; *) return 1;; esac; }

# Succeeds if the answers show who the primary is. A replica discards its data for that of the primary, so that has to have data.
find_primary() {
  ask_all_pods
  # The expected pod has been promoted, and has restarted before its data named it. The others wait until its own hook has written that.
  if [ "$primary" != "$expected" ] && [ "$expected_epoch" != 0 ] && [ "$expected_epoch" = "$newest" ] && ! is_among "$primary" "$promoted"; then
    if [ "$expected" = "$GUARDIAN_POD" ]; then
      primary=$expected newest=$((newest + 1))
    elif is_master "$expected"; then
      return 1
    fi
  fi
  is_among "$primary" "$with_data" || return 1
  if is_among "$primary" "$promoted"; then return; fi
  # Data that is older than the last change of the primary names the wrong pod. A pod that does not answer may know better.
  [ -z "$expected" ] || is_among "$expected" "$with_data" || return 1
  if [ "$primary" = "$GUARDIAN_POD" ]; then
    [ -n "$expected" ] || [ -z "$silent" ]
  else
    is_master "$primary"
  fi
}

# A database that has run without the guardian names no primary. That is the master which this pod replicates, or which it is.
# In that first restart, Kubernetes may replace the primary at once, and its replicas need up to a minute to find it again.
adopt_running_primary() {
  find_data_folder
  if [ -n "$with_data$expected" ] || [ "$GUARDIAN_DATA" != member ] || [ -e "$DATA_FOLDER/guardian-epoch" ]; then return; fi
  [ "$end" -ge $((began + 120)) ] || end=$((began + 120))
  own=$(cli info replication)
  case $own in *master_link_status:up* | *role:master*state=online*) ;; *) return 0;; esac
  for pod in $GUARDIAN_POD $GUARDIAN_PEERS; do
    state=$(cli_on "$pod" info replication 2> /dev/null) || continue
    if [ "$(field role "$state")/$(field master_replid "$state")" = "master/$(field master_replid "$own")" ]; then
      name_primary "${pod%%.*}" 1 || true
      return
    fi
  done
}

wait_for_primary() {
  began=$(date +%s)
  end=$((began + PRIMARY_WAIT))
  until find_primary; do
    adopt_running_primary
    awaited=${expected:-${primary:-$GUARDIAN_POD}}
    answer=$(cli_on "$awaited" ping 2>&1) || true
    case $answer$(cli info replication 2>&1) in *LOADING* | *master_sync_in_progress:1*) end=$(($(date +%s) + PRIMARY_WAIT));; esac
    if [ "$(date +%s)" -ge $end ]; then
      [ "$answer" = PONG ] || fail "This pod does not replicate, because the primary $awaited does not answer. Its data is unchanged"
      fail "no pod with data is the primary${silent:+, and $silent does not answer}: in the pod whose data is right, run \`replicaof no one\` and \`hset guardian primary POD epoch $((newest + 1))\`"
    fi
    sleep 0.5
  done
}

# Sets `successor` to the peer with the newest data, if that is newer than the data of this pod.
find_newer_peer() {
  successor='' most=-1 own_beat=$(cli hget guardian beat)
  for pod in $with_data; do
    [ "$pod" != "$GUARDIAN_POD" ] || continue
    beat=$(cli_on "$pod" hget guardian beat) epoch=$(cli_on "$pod" hget guardian epoch)
    [ "${beat:-0}" -gt "${own_beat:-0}" ] || [ "${epoch:-0}" -gt "$own_epoch" ] || continue
    position=$(position_of "$pod")
    case $position in heartbeat*) position=${position#* };; *) position=0;; esac
    if [ "$position" -gt "$most" ]; then successor=$pod most=$position; fi
  done
}

# This pod is the primary, but its server is a replica, so it has accepted no write since its start. If it has come back with an old
# snapshot, a replica takes over instead of copying that.
resume_as_primary() {
  find_newer_peer
  if [ -n "$successor" ]; then
    echo "$successor has newer data than this pod has loaded, and takes over"
    primary=$successor newest=$((newest + 1))
  fi
  cli_on "$primary" replicaof no one
  name_primary "$primary" "$newest" || true
}

# No replica follows a restarted primary until its data names it. Without CONFIG, Redis may accept that name only once a replica follows.
claim_role() {
  if is_among "$GUARDIAN_POD" "$promoted" || [ "$(cli hget guardian primary)" = "$GUARDIAN_POD" ]; then return; fi
  if name_primary "$GUARDIAN_POD" "$newest"; then return; fi
  for pod in $with_data; do
    [ "$pod" = "$GUARDIAN_POD" ] || cli_on "$pod" replicaof "$GUARDIAN_POD.$GUARDIAN_SERVICE" "$REDIS_PORT" || true
  done
}

replicate() {
  cli replicaof "$primary.$GUARDIAN_SERVICE" "$REDIS_PORT"
  # Clients that keep their connection would get READONLY for ever.
  [ -z "$was_primary" ] || cli client kill type normal > /dev/null || true
}

wait_until_replicating() {
  active=$(date +%s) heard=$active
  while info=$(cli info) && [ "$(field master_link_status "$info")" != up ]; do
    now=$(date +%s)
    case $(field master_sync_in_progress "$info")$(field loading "$info") in *1*) active=$now;; esac
    [ $((now - active)) -lt 70 ] || fail "This pod cannot connect to the primary $primary. Check masterauth, and the log of its container"
    if is_master "$primary"; then heard=$now; fi
    [ $((now - heard)) -lt "$PRIMARY_WAIT" ] || fail "This pod does not replicate, because $primary no longer answers as the primary"
    sleep 0.3
  done
  [ -n "$info" ] || fail "Redis has stopped answering"
}

wait_for_server
undo_start_script
wait_for_primary
complete_replica_settings
if [ "$primary" = "$GUARDIAN_POD" ] && [ "$(field role "$(cli info replication)")" = slave ]; then resume_as_primary; fi
if [ "$primary" = "$GUARDIAN_POD" ]; then
  claim_role
else
  replicate
  wait_until_replicating
fi
# Once it is written into the data, a promotion by hand lasts beyond a restart. Redis may accept that only when a replica follows.
while named=$(cli_on "$primary" hget guardian primary) && [ "$named" != "$primary" ] && cli_on "$primary" role | grep -qx master; do
  cli_on "$primary" hset guardian primary "$primary" epoch "$newest" 2> /dev/null || sleep 0.2
done
