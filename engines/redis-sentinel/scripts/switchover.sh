#!/bin/sh
# Runs in the primary, and asks Sentinel for a failover. Sentinel does not stop the old primary, which would acknowledge writes for
# several more seconds and then discard them. So writes are paused from before the request until this pod is a replica. A preStop
# of the chart then finds a replica, and has nothing to do.
set -eu
. ../../redis/scripts/client.sh
. ./sentinel.sh

# Sentinel chooses the successor, so each replica that it might promote has to have what this pod has now.
candidates_have_all() {
  goal=$(field master_repl_offset "$(cli info replication)") candidates=0
  # shellcheck disable=SC2086 # Each replica has four words.
  set -- $replicas
  while [ $# -ge 4 ]; do
    if [ "$4" != 0 ]; then
      obstacle="the replica $2 has not caught up"
      # shellcheck disable=SC2086 # REDIS_CLI has options.
      state=$(timeout 1 $REDIS_CLI -h "$2" -p "$3" info replication 2> /dev/null) || return 1
      [ "$(field master_link_status "$state")" = up ] && [ "$(field slave_repl_offset "$state")" -ge "$goal" ] || return 1
      candidates=$((candidates + 1))
    fi
    shift 4
  done
  obstacle="Sentinel reaches no replica that it may promote"
  [ $candidates -gt 0 ]
}

# Sentinel looks for new replicas every ten seconds. It would leave one that it does not know without a primary.
wait_for_replicas() {
  start=$(date +%s)
  while :; do
    replicas=$(reachable_replicas) waited=$(($(date +%s) - start))
    known=$(echo "$replicas" | grep -c .) || true
    if [ "$known" -ge "$(field connected_slaves "$(cli info replication)")" ] || [ $waited -ge 15 ]; then
      if candidates_have_all; then return; fi
      [ $waited -lt 30 ] || fail "This pod stays the primary, because $obstacle"
    fi
    sleep 0.5
  done
}

# The pause ends by itself if this script is killed.
pause_writes() { cli client pause 10000 write > /dev/null; }
give_up() { cli client unpause > /dev/null; fail "This pod stays the primary, because $1"; }

request_failover() {
  pause_writes
  candidates_have_all || { sleep 0.2; candidates_have_all; } || give_up "$obstacle"
  # Without an answer, the failover may have begun all the same.
  answer=$(sentinel failover "$group" 2>&1) || case $answer in "" | *INPROG*) ;; *) give_up "Sentinel refuses the failover: $answer";; esac
}

# Sets `successor` to the host and the port of the new primary. The flags are read first, so that the end of the failover is not
# mistaken for its failure. Only the Sentinel that leads a failover has the flag, and a Service may send each call to another one.
# So with a Service, the failover has failed only if no answer has had the flag for several seconds.
wait_for_successor() {
  case ${HOOK_SENTINEL_HOST:-localhost} in localhost | 127.0.0.1) patience=0;; *) patience=8;; esac
  last_seen=$(date +%s)
  while :; do
    state=$(sentinel master "$group" 2> /dev/null) || state=failover_in_progress
    successor=$(sentinel get-master-addr-by-name "$group" 2> /dev/null) || successor=$own_address
    [ "$successor" = "$own_address" ] || return 0
    case $state in
    *failover_in_progress*) last_seen=$(date +%s);;
    *) [ $(($(date +%s) - last_seen)) -lt $patience ] || give_up "Sentinel has given up the failover. Its log says why";;
    esac
    pause_writes
    sleep 0.05
  done
}

# These are the steps that Sentinel itself would take later. Paused clients are disconnected, and ask Sentinel again.
become_replica() {
  # shellcheck disable=SC2086 # It has the host and the port.
  cli replicaof $successor > /dev/null
  cli client kill type normal > /dev/null || true
  cli client unpause > /dev/null
  cli config rewrite > /dev/null 2>&1 || true
}

# The Sentinel of this pod leads the failover, so it should not stop before it has redirected the other replicas.
wait_for_end_of_failover() {
  end=$(($(date +%s) + 20))
  while [ "$(date +%s)" -lt $end ] && sentinel master "$group" | grep -q failover_in_progress; do sleep 0.2; done
}

[ -n "$GUARDIAN_PEERS" ] || exit 0
info=$(cli info)
[ "$(field role "$info")" = master ] || exit 0
find_own_sentinel || fail "$(why_no_sentinel)"
read_group "$info"
[ "$group_run_id" = "$run_id" ] || fail "Sentinel does not name this pod as the primary, so it is not asked for a failover"
own_address=$(records "$masters" runid ip port | awk -v id="$run_id" '$1 == id { print $2; print $3 }')
case $group_flags in *failover_in_progress*) pause_writes;; *) wait_for_replicas; request_failover;; esac
wait_for_successor
become_replica
wait_for_end_of_failover
echo "Sentinel has promoted ${successor%%"$NEWLINE"*}"
