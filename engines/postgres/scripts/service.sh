# shellcheck shell=sh disable=SC2153 # psql.sh sets TIMELINE.
# How `rejoin` reaches its own server, and the primary behind the Service.

# A busy server is slow to accept a login. A new pod would not change that, so it must not fail the hook.
# Other servers are asked through `timeout`, which does not call this function.
psql() { PGCONNECT_TIMEOUT=30 command psql "$@"; }

# ask_primary QUERY is patient as long as WAL arrives, because the primary is not lost then.
ask_primary() (
  PGCONNECT_TIMEOUT=$(sql "select coalesce(max(15), 3) from pg_stat_wal_receiver where last_msg_receipt_time > now() - interval '15 s'")
  timeout "$PGCONNECT_TIMEOUT" psql -h "$PRIMARY_SERVICE" -XAtqc "$1"
)

timeline_of() { timeout 2 psql -h "$1" -XAtqc "$TIMELINE" 2> /dev/null || echo 0; }

# Prints the timeline of the newest primary among the ready peers, or 0.
newest_timeline() { { echo 0; for peer in $GUARDIAN_READY_PEERS; do timeline_of "$peer" & done; } | sort -n | tail -n 1; }

# Waits until the Service leads to the newest primary, and sets `timeline`. A standby that followed a former primary would let that
# one acknowledge writes. The wait is short, because a failover cannot ask this pod meanwhile.
wait_for_primary() {
  end=$(($(date +%s) + 8))
  while
    newest=$(newest_timeline) timeline=$(ask_primary "$TIMELINE" 2> /dev/null || echo 0)
    [ "$timeline" = 0 ] || [ "$timeline" -lt "$newest" ]
  do
    [ "$(date +%s)" -lt $end ] || fail_without_primary
    sleep 0.2
  done
}

fail_without_primary() {
  [ "$newest" = 0 ] || fail "This standby does not stream, because the Service $PRIMARY_SERVICE does not lead to the primary"
  # It connects by itself when the primary is back.
  follow_here "$PRIMARY_SERVICE"
  case $(sql_on "$PRIMARY_SERVICE" 'select 1' 2>&1) in
  *"password authentication failed"*) fail "This standby does not stream, because the primary rejects its password. A new pod gets the current password from the Secret";;
  *) fail "This standby does not stream, because no primary answers at $PRIMARY_SERVICE";;
  esac
}
