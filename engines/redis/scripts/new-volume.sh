#!/bin/sh
# Runs before the server starts. If this pod was the primary and has a new volume, its replicas would copy the nothing that is there as soon as it
# answers. So they follow the pod that has been promoted meanwhile or, if there is none, the one of them with the newest data.
set -eu
: "${DATA_FOLDER:=/data}"
# One that was restored from a snapshot is older than what they have.
if [ "$GUARDIAN_DATA/$GUARDIAN_CLUSTER" != copy/exists ]; then
  # shellcheck disable=SC2086 # The value is one word, or a list of words.
  [ ! -e $DATA_FOLDER/dump.rdb ] && [ ! -e $DATA_FOLDER/appendonlydir ] || exit 0
fi
ask() { host=$1.$GUARDIAN_SERVICE; shift; timeout 5 redis-cli -e -h "$host" "$@" 2> /dev/null; }
# shellcheck disable=SC1007 # The variables are set to an empty text.
primary= replicas= best= most=-1 newest=0
for n in 0 1 2 3 4 5 6 7 8; do
  pod=$GUARDIAN_SET-$n
  [ "$pod" != "$GUARDIAN_POD" ] || continue
  if ! info=$(ask "$pod" info); then
    case " $GUARDIAN_READY_PEERS" in *" $pod."*) echo "$pod does not answer, and may follow this pod" >&2; exit 1;; esac
    continue
  fi
  # A primary from before a failover does not count.
  epoch=$(ask "$pod" hget guardian epoch) || epoch=
  if [ "${epoch:-0}" -gt "$newest" ]; then newest=$epoch primary=; fi
  case $(ask "$pod" hget guardian primary)/$info in
  "$pod"/*role:master* | *total_net_repl_input_bytes:[1-9]*role:master*) if [ "${epoch:-0}" = "$newest" ]; then primary=$pod; fi;;
  "$GUARDIAN_POD"/* | *master_host:"$GUARDIAN_POD".*)
    replicas="$replicas $pod"
    offset=$(echo "$info" | sed -n 's/^master_repl_offset:\([0-9]*\).*/\1/p')
    if [ "$offset" -gt "$most" ]; then best=$pod most=$offset; fi;;
  esac
done
[ -n "$replicas" ] || exit 0
if [ -z "$primary" ]; then
  primary=$best
  ask "$primary" replicaof no one
  ask "$primary" hset guardian primary "$primary"
  ask "$primary" hincrby guardian epoch 1
fi
for pod in $replicas; do
  [ "$pod" = "$primary" ] || ask "$pod" replicaof "$primary.$GUARDIAN_SERVICE" 6379
done
