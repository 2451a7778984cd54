# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # The client shares its variables with this file, and awk reads the quoted programs.
# The checks, which both their own scripts and the monitor run. Those scripts say what each one means.

print_role() {
  require_server
  state=$(cat "$metadata_folder/__cluster_metadata-0/quorum-state" 2> /dev/null) || true
  if [[ $state =~ \"leaderId\":${node_id}[,\}] && $state =~ \"leaderEpoch\":([0-9]+) ]]; then
    echo "controller ${BASH_REMATCH[1]}"
  elif is_broker; then
    echo broker
  else
    echo standby
  fi
}

# DescribeConfigs, version 1, for min.insync.replicas of these topics.
put_config_request() {
  local topic
  put_header 32 1
  put_int32 $#
  for topic; do printf '\x02'; put_string "$topic"; put_int32 1; put_string min.insync.replicas; done
  printf '\0'
}

# Prints `minimum TOPIC NUMBER` for up to 50 topics that lack a replica.
print_minimums() {
  local topics
  mapfile -t topics < <(query 'is_under_replicated && !seen[topic]++ && ++total <= 50 { print topic }')
  ((${#topics[@]} > 0)) || return 0
  request "$host" put_config_request "${topics[@]}" | awk "$decoder"'
    BEGIN {
      skip(8)
      for (topics = int32(); topics > 0; topics--) {
        skip(2); string(); skip(1); topic = string()
        for (configs = int32(); configs > 0; configs--) { string(); print "minimum", topic, string(); skip(7) }
      }
    }'
}

require_writable_partitions() {
  local problem
  cluster=$(print_minimums || true)$'\n'$cluster
  problem=$(query '
    $1 == "minimum" { minimum[topic] = $3 + 0 }
    is_under_replicated && count(in_sync) < minimum[topic] { problem = name " has fewer in-sync replicas than min.insync.replicas" }
    is_partition && leader < 0 { offline = name " has no leader" }
    END { print (offline ? offline : problem) }')
  [ -z "$problem" ] || fail "The partition $problem. Bring back the brokers that are down: kubectl -n $GUARDIAN_NAMESPACE get pods"
}

check_writes() {
  patience=3
  largest_response=16384
  require_server
  choose_listener || fail "$no_listener"
  status=$TOO_LARGE
  if is_broker; then read_metadata && status=0 || status=$?; fi
  ((status == 0 || status == TOO_LARGE)) || fail "$(explain "$status")"
  if uses_kraft && ! describe_quorum > /dev/null; then
    fail "The KRaft controllers have no quorum, or $GUARDIAN_POD cannot reach them. Bring back those that are down: kubectl -n $GUARDIAN_NAMESPACE get pods"
  fi
  if ((status == 0)); then require_writable_partitions; fi
}

print_metric() {
  require_server
  if is_broker; then
    choose_listener || fail "$no_listener"
    read_metadata || fail "$(explain $?)"
    query 'is_under_replicated && leader == me { total++ } END { print total + 0 }'
  else
    echo 0
  fi
}
