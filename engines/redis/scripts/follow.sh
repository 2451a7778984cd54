#!/bin/sh
# Runs in a pod that is new or has come back. It asks all pods who the primary is, and follows the one that is named with the highest epoch.
set -eu
until redis-cli ping | grep -q PONG; do sleep 0.2; done
ask() {
  host=$1.$GUARDIAN_SERVICE; [ "$1" != "$GUARDIAN_POD" ] || host=127.0.0.1
  shift; timeout 5 redis-cli -e -h "$host" "$@" 2> /dev/null
}
# It may have been promoted by hand, and have restarted before its data named it. Unless the one that is named there has taken over since.
named=$(redis-cli -e hget guardian primary)
if [ "${GUARDIAN_PRIMARY%%.*}" = "$GUARDIAN_POD" ] && [ "${named:-$GUARDIAN_POD}" != "$GUARDIAN_POD" ] &&
  ! ask "$named" info | tr -d '\r\n' | grep -q 'total_net_repl_input_bytes:[1-9].*role:master'; then
  until redis-cli -e hset guardian primary "$GUARDIAN_POD" 2> /dev/null; do sleep 0.2; done
  redis-cli -e hincrby guardian epoch 1
fi
find_primary() {
  # shellcheck disable=SC1007 # The variables are set to an empty text.
  primary= newest=0
  for pod in $GUARDIAN_POD $GUARDIAN_PEERS; do
    pod=${pod%%.*}
    # shellcheck disable=SC2046 # The output is a list of words.
    set -- $(ask "$pod" hmget guardian primary epoch)
    name=${1:-} epoch=${2:-0}
    # In a restored copy, it names a pod of the original.
    case $name in "$GUARDIAN_SET"-[0-9]*) ;; *) epoch=0;; esac
    case $name/$(ask "$pod" info) in
    "$pod"/*) ;;
    *total_net_repl_input_bytes:[1-9]*role:master*)
      # It was a replica and has been promoted by hand: see below.
      name=$pod epoch=$((epoch + 1));;
    esac
    if [ "$epoch" -gt "$newest" ]; then primary=$name newest=$epoch; fi
  done
  # Replicas copy whatever the primary has. On a new volume, that is nothing.
  [ -n "$primary" ] && [ "$(ask "$primary" exists guardian)" != 0 ]
}
# The others may restart at the same moment.
end=$(($(date +%s) + 40))
until find_primary; do
  if [ "$(date +%s)" -ge $end ]; then
    echo "no pod with data is the primary: in the pod whose data is right, run: redis-cli hset guardian primary POD epoch $((newest + 1))" >&2
    exit 1
  fi
  sleep 1
done
if [ "$primary" = "$GUARDIAN_POD" ]; then
  redis-cli -e replicaof no one
else
  redis-cli -e replicaof "$primary.$GUARDIAN_SERVICE" 6379
fi
# Written into the data, a promotion by hand holds after the next restart, too. That is accepted once a replica follows.
while named=$(ask "$primary" hget guardian primary) && [ "$named" != "$primary" ] && ask "$primary" role | grep -qx master; do
  ask "$primary" hset guardian primary "$primary" epoch "$newest" || sleep 0.2
done
