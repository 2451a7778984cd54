#!/bin/sh
# In a standby, this succeeds once it streams from the current primary and has caught up. It fails in a standby that cannot, and in
# a primary that another one has replaced. The pod is then recreated, and follow.sh repairs its data.
set -eu
: "${PRIMARY_SERVICE:=postgres-primary}"
. ./client.sh
. ./replication.sh
. ./clients.sh
. ./service.sh

# Any change of primary_conninfo restarts the WAL receiver, even a further space.
reconnect() {
  if [ "$(sql 'show primary_conninfo')" = "$(conninfo_for "$PRIMARY_SERVICE")" ]; then follow_here "$PRIMARY_SERVICE "; else follow_here "$PRIMARY_SERVICE"; fi
}

has_streamed_up_to() {
  [ "$(sql "select count(*) from pg_stat_wal_receiver where status = 'streaming' and sender_host = '$PRIMARY_SERVICE'
    and received_tli >= $timeline and flushed_lsn >= '$1' and current_setting('primary_conninfo') !~ 'password'")" = 1 ]
}

# A failover that is called off leaves its `fence` running, which would disconnect this standby again. Its timeout ends the wait.
wait_for_fence() {
  while grep -qs GUARDIAN_HOOK=fence /proc/[0-9]*/environ; do sleep 0.1; done
}

rejoin_as_standby() {
  wait_for_fence
  wait_for_primary
  goal=$(ask_primary 'select pg_current_wal_flush_lsn()')
  has_streamed_up_to 0/0 || reconnect
  before='' progressed=$(date +%s) reconnected=$progressed
  until has_streamed_up_to "$goal"; do
    # The position is read first, or a standby that switches timelines would seem to be ahead.
    replayed=$(sql 'select pg_last_wal_replay_lsn()')
    if is_past_fork "$PRIMARY_SERVICE" "$(own_timeline)" "$replayed"; then
      fail "This standby has WAL of a former primary that the current one lacks, so it needs pg_rewind"
    fi
    if [ "$(sql 'select pg_is_wal_replay_paused()')" = t ]; then
      echo "WAL replay was paused, and is resumed so that this standby can follow the primary."
      sql 'select pg_wal_replay_resume()'
    fi
    now=$(date +%s) position="$replayed $(sql 'select pg_last_wal_receive_lsn()')"
    if [ "$position" != "$before" ]; then before=$position progressed=$now; fi
    [ $((now - progressed)) -lt 60 ] || fail "This standby has received nothing for 60 s, and stays at $replayed. The log of its container has the reason"
    # A switchover may have redirected it.
    if [ $((now - progressed >= 3 && now - reconnected >= 3)) = 1 ] ||
      { [ $((now - reconnected)) -ge 30 ] && ! has_streamed_up_to 0/0; }; then reconnect; reconnected=$now; fi
    sleep 0.3
    wait_for_primary
  done
  # A switchover after a changed password leaves this role behind.
  if [ "$(sql "select count(*) from pg_roles where rolname = 'stateful_guardian_switchover'")" = 1 ]; then
    sql_on "$PRIMARY_SERVICE" 'drop role if exists stateful_guardian_switchover' || true
  fi
  echo "This standby streams timeline $timeline, and has the WAL up to $goal."
}

rejoin_as_primary() {
  [ ! -e /guardian/successor ] || fail "This pod has handed over to $(cat /guardian/successor), so it has to become a standby"
  # No two servers have started at the same microsecond.
  other=$(sql_on "$PRIMARY_SERVICE" 'select pg_postmaster_start_time() where not pg_is_in_recovery()' 2> /dev/null) || other=
  if [ "$(newest_timeline)" -gt "$(sql "$TIMELINE")" ] || { [ -n "$other" ] && [ "$other" != "$(sql 'select pg_postmaster_start_time()')" ]; }; then
    fail "Another pod has become the primary, so this one has to become a standby"
  fi
}

until pg_isready -q; do sleep 1; done
recovers=$(sql 'select pg_is_in_recovery()')
if [ "$recovers" = t ]; then
  admit_clients
  rejoin_as_standby
else
  rejoin_as_primary
  # A switchover may have been killed before another pod took over.
  admit_clients
fi
