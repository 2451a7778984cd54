#!/bin/sh
# Runs in a pod that is new or has come back. It asks all pods who the primary is, and replicates the one that is named with the
# highest epoch. It succeeds once the copy is complete.
set -eu
# The seconds for which the primary may be silent. It may restart at the same moment as this pod.
: "${PRIMARY_WAIT:=40}"
. ./client.sh

# This pod may have been promoted by hand, and have restarted before its data named it.
record_own_promotion() {
  named=$(cli hget guardian primary)
  if [ "${GUARDIAN_PRIMARY%%.*}" != "$GUARDIAN_POD" ] || [ "${named:-$GUARDIAN_POD}" = "$GUARDIAN_POD" ]; then return; fi
  if is_promoted "$(cli_on "$named" info 2> /dev/null)"; then return; fi
  until cli hset guardian primary "$GUARDIAN_POD" 2> /dev/null; do sleep 0.2; done
  cli hincrby guardian epoch 1
}

# Sets `primary` and its epoch `newest`. A replica discards its data for that of the primary, so that has to show that it has data.
find_primary() {
  primary='' newest=0 with_data=''
  for pod in $GUARDIAN_POD $GUARDIAN_PEERS; do
    pod=${pod%%.*}
    named=$(cli_on "$pod" hmget guardian primary epoch 2> /dev/null) || continue
    # shellcheck disable=SC2086 # It has two words, or none.
    set -- $named
    name=${1:-} epoch=${2:-0}
    [ -z "$name" ] || with_data="$with_data $pod "
    # In a restored copy, the data names a pod of the original.
    case $name in "$GUARDIAN_SET"-[0-9]*) ;; *) epoch=0;; esac
    if [ "$name" != "$pod" ] && is_promoted "$(cli_on "$pod" info 2> /dev/null)"; then name=$pod epoch=$((epoch + 1)); fi
    if [ "$epoch" -gt "$newest" ]; then primary=$name newest=$epoch; fi
  done
  case $with_data in *" $primary "*) [ -n "$primary" ];; *) return 1;; esac
}

wait_for_primary() {
  end=$(($(date +%s) + PRIMARY_WAIT))
  until find_primary; do
    answer=$(cli_on "${primary:-$GUARDIAN_POD}" ping 2>&1) || true
    case $answer in *LOADING*) end=$(($(date +%s) + PRIMARY_WAIT));; esac
    if [ "$(date +%s)" -ge $end ]; then
      [ "$answer" = PONG ] || fail "This pod does not replicate, because the primary $primary does not answer. Its data is unchanged"
      fail "no pod with data is the primary: in the pod whose data is right, run: redis-cli hset guardian primary POD epoch $((newest + 1))"
    fi
    sleep 1
  done
}

replicate() {
  info=$(cli info)
  was_primary=
  if is_promoted "$info" || [ "$(field role "$info")/$(cli hget guardian primary)" = "master/$GUARDIAN_POD" ]; then was_primary=yes; fi
  cli replicaof "$primary.$GUARDIAN_SERVICE" 6379
  # Clients that keep their connection would get READONLY for ever.
  [ -z "$was_primary" ] || cli client kill type normal > /dev/null || true
}

wait_until_replicating() {
  active=$(date +%s) heard=$active
  while info=$(cli info) && [ "$(field master_link_status "$info")" != up ]; do
    now=$(date +%s)
    case $(field master_sync_in_progress "$info")$(field loading "$info") in *1*) active=$now;; esac
    [ $((now - active)) -lt 70 ] || fail "This pod cannot connect to the primary $primary. Check masterauth, and the log of its container"
    if [ "$(cli_on "$primary" role 2> /dev/null | head -n 1)" = master ]; then heard=$now; fi
    [ $((now - heard)) -lt "$PRIMARY_WAIT" ] || fail "This pod does not replicate, because $primary no longer answers as the primary"
    sleep 0.3
  done
  [ -n "$info" ] || fail "Redis has stopped answering"
}

until redis-cli ping | grep -q PONG; do sleep 0.2; done
record_own_promotion
wait_for_primary
if [ "$primary" = "$GUARDIAN_POD" ]; then
  cli replicaof no one
else
  replicate
  wait_until_replicating
fi
# Once it is written into the data, a promotion by hand lasts beyond a restart. Redis may accept that only when a replica follows.
while named=$(cli_on "$primary" hget guardian primary) && [ "$named" != "$primary" ] && cli_on "$primary" role | grep -qx master; do
  cli_on "$primary" hset guardian primary "$primary" epoch "$newest" 2> /dev/null || sleep 0.2
done
