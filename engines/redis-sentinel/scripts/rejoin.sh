#!/bin/sh
# Waits until this pod has all data, and until its Sentinel knows the pod and another Sentinel. Only then is a failover possible again.
set -eu
. ../../redis/scripts/client.sh
. ../../redis-basic/scripts/catch-up.sh
. ./sentinel.sh
. ./peers.sh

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

# The Sentinel of the previous pod is still in the lists of the others. The new one needs a few seconds to meet them all.
forget_previous_sentinel() {
  for _ in 1 2 3 4 5; do
    find_live_sentinels
    [ -n "$(with_dead_entries)" ] || return 0
    if may_forget && are_all_back; then forget_dead_sentinels; return; fi
    sleep 2
  done
}

wait_for_server
wait_until is_back
(forget_previous_sentinel) || echo 'Warning: Some Sentinels still count dead ones. The rule dead-sentinels tries again.' >&2
