#!/bin/sh
# Runs before a scale-in removes a pod. That pod may be the only standby that has confirmed the latest writes, so it stays until
# another standby has them. If it does not run, this script runs in another pod.
set -eu
: "${PRIMARY_SERVICE:=postgres-primary}"
. ./client.sh
. ./replication.sh
. ./clients.sh
. ./switchover.sh

staying=
for pod in $GUARDIAN_PEERS "$GUARDIAN_POD.$GUARDIAN_SERVICE"; do
  [ "${pod%%.*}" = "$GUARDIAN_ABOUT" ] || staying="$staying $pod"
done

# Waits until a standby that stays has all WAL that the primary has now.
wait_for_staying_standby() {
  primary='' timeline=0
  for pod in $staying; do
    if its=$(on_peer "$pod" "$TIMELINE") && [ "$its" -gt "$timeline" ]; then primary=$pod timeline=$its; fi
  done
  [ -n "$primary" ] || fail "$GUARDIAN_ABOUT stays for now, because none of the other pods answers as the primary"
  if [ "$staying" = " $primary" ]; then return; fi
  goal=$(on_peer "$primary" 'select pg_current_wal_flush_lsn()') end=$(($(date +%s) + 30))
  while [ "$(date +%s)" -lt $end ]; do
    for pod in $staying; do
      if [ "$(on_peer "$pod" "select flushed_lsn >= '$goal' and received_tli >= $timeline from pg_stat_wal_receiver")" = t ]; then return; fi
    done
    sleep 0.2
  done
  fail "$GUARDIAN_ABOUT stays for now, because no other standby has the WAL up to $goal. A failover would lose those writes"
}

if [ "$GUARDIAN_ABOUT" = "$GUARDIAN_POD" ]; then
  switch_over
  if [ "$(sql 'select pg_is_in_recovery()')" = t ]; then
    # Writes would stop if this standby stopped confirming them before another one can.
    wait_for_staying_standby
    follow_here /cut-off
    until [ "$(sql "select count(*) from pg_stat_wal_receiver where status = 'streaming'")" = 0 ]; do sleep 0.1; done
  fi
fi
wait_for_staying_standby
