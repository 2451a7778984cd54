#!/bin/sh
# Waits until this pod has all data, and until its Sentinel knows the pod and another Sentinel. Only then is a failover possible again.
set -eu
. ../../redis/scripts/client.sh
. ../../redis-basic/scripts/catch-up.sh
. ./sentinel.sh

is_known_to_sentinel() {
  # The start script of Sentinel may have written or renamed its configuration since this hook began.
  find_own_sentinel || { obstacle=$(why_no_sentinel); find_files; return 1; }
  read_group "$info"
  if [ "$(field role "$info")" = master ]; then
    obstacle="This pod is a master, but Sentinel names another primary, and has not made it a replica. Check the log of Sentinel"
    [ "$group_run_id" = "$run_id" ] || return 1
  else
    obstacle="Sentinel does not reach this replica. Check replica-announce-ip, and the log of Sentinel"
    reachable_replicas | grep -q "^$run_id " || return 1
  fi
  obstacle="The Sentinel of this pod knows no other Sentinel, so the pods may have different primaries. Check the log of Sentinel"
  [ "$GUARDIAN_REPLICAS" = 1 ] || [ -n "$(sentinel sentinels "$group")" ]
}

is_back() { has_caught_up && is_known_to_sentinel; }

wait_for_server
wait_until is_back
