#!/bin/bash
# shellcheck disable=SC2016 # awk reads the quoted programs.
# Succeeds if the KRaft controllers have a leader, and each partition has a leader and the in-sync replicas that acks=all needs.
# It reads metadata and produces no message, so it notices neither a slow disk nor a quota. It skips what ACLs forbid it to read.
# Beyond about 350 partitions, it checks only the controllers, because reading the list would take too much processor time.
set -euo pipefail

. ./client.sh

request_timeout=3
largest_response=16384

# DescribeConfigs, version 1, for min.insync.replicas of these topics.
put_config_request() {
  local topic
  put_header 32 1
  put_int32 $#
  for topic; do
    printf '\x02'
    put_string "$topic"
    put_int32 1
    put_string min.insync.replicas
  done
  printf '\0'
}

# Prints `minimum TOPIC NUMBER` for each of these topics.
min_insync_replicas() {
  request 127.0.0.1 put_config_request "$@" | awk "$decoder"'
    BEGIN {
      skip(8)
      for (topics = int32(); topics > 0; topics--) {
        skip(2); string(); skip(1); topic = string()
        for (configs = int32(); configs > 0; configs--) { string(); print "minimum", topic, string(); skip(7) }
      }
    }'
}

# Error 31 is CLUSTER_AUTHORIZATION_FAILED, which only a controller that runs can send.
require_quorum() {
  case $(controller_quorum || true) in "leader "[0-9]* | "error 31") return;; esac
  fail "The KRaft controllers have no quorum, or $GUARDIAN_POD cannot reach them. Bring back the controllers that are down:" \
    "kubectl -n $GUARDIAN_NAMESPACE get pods"
}

require_writable_partitions() {
  local topics minimums='' problem
  # One partition that refuses writes is enough, so a sample of the topics keeps the request small.
  mapfile -t topics < <(select_from "$1" 'is_under_replicated && !seen[topic]++ && ++total <= 50 { print topic }')
  if ((${#topics[@]} > 0)); then minimums=$(min_insync_replicas "${topics[@]}") || minimums=''; fi
  problem=$(select_from "$minimums"$'\n'"$1" '
    $1 == "minimum" { minimum[topic] = $3 + 0 }
    is_under_replicated && count(in_sync) < minimum[topic] {
      problem = name " refuses writes with acks=all: " count(in_sync) " of its replicas are in sync, and min.insync.replicas is " minimum[topic]
    }
    is_partition && leader < 0 { offline = name " has no leader" }
    END { print (offline ? offline : problem) }')
  [ -z "$problem" ] ||
    fail "The partition $problem. Bring back the brokers that it lacks:" \
      "kafka-topics.sh --bootstrap-server 127.0.0.1:$port --describe --under-replicated-partitions"
}

status=0
cluster=$(request 127.0.0.1 put_metadata_request) || status=$?
((status == 0 || status == 3)) ||
  fail "The broker in $GUARDIAN_POD does not answer on port $port. Its log says why: kubectl -n $GUARDIAN_NAMESPACE logs $GUARDIAN_POD"
require_quorum
if ((status == 0)); then
  cluster=$(printf '%s\n' "$cluster" | decode_metadata) || fail "The broker in $GUARDIAN_POD has sent an incomplete answer."
  require_writable_partitions "$cluster"
fi
