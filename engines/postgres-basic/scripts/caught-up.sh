#!/bin/sh
# Ends when this pod is the current primary, or a standby that streams and has replayed what its primary had. It changes nothing.
# If a standby makes no progress for two minutes, it fails, so that the history has the reason, and the guardian runs it again.
set -eu
. ./client.sh

# The first number is the end of the primary's WAL, or 0 without a connection. Only a privileged user sees latest_end_lsn.
# The second is the position of this standby. One that delays its replay on purpose only has to receive the WAL.
POSITIONS="select coalesce((select greatest(latest_end_lsn, pg_last_wal_receive_lsn()) - '0/0' from pg_stat_wal_receiver
    where coalesce(status, 'streaming') = 'streaming'), 0) || ' ' ||
  coalesce(case current_setting('recovery_min_apply_delay') when '0' then pg_last_wal_replay_lsn() else pg_last_wal_receive_lsn() end - '0/0', 0)"

# Sets `timeline` once the server answers. While it recovers, or the chart copies the data, it does not.
wait_for_server() {
  until timeline=$(sql "$TIMELINE" 2> /dev/null); do
    message=$(sql 'select 1' 2>&1) || true
    if is_refusal "$message"; then
      fail "PostgreSQL refuses the user $PGUSER. Set PGUSER and PGPASSWORD in the container to a login that works. $(first_line "$message")"
    fi
    sleep 1
  done
}

require_no_later_primary() {
  # The peers have the port of this server.
  find_server || true
  for peer in $GUARDIAN_READY_PEERS; do
    other=$(sql_on "$peer" "$TIMELINE" 2> /dev/null) || continue
    [ "$other" -le "$timeline" ] ||
      fail "$GUARDIAN_POD runs as a primary, but ${peer%%.*} was promoted after it. Keep clients away from $GUARDIAN_POD, and make it a standby."
  done
}

goal=0 was_streaming='' before='' progressed=''
while wait_for_server; [ "$timeline" = 0 ]; do
  positions=$(sql "$POSITIONS") || positions='0 0'
  end=${positions% *} position=${positions#* } now=$(date +%s)
  if [ "$end" = 0 ]; then
    goal=0 was_streaming=''
  elif [ -z "$was_streaming" ]; then
    # A standby that has just connected may not have heard from its primary yet.
    was_streaming=yes
  else
    [ "$goal" != 0 ] || goal=$end
    if [ "$position" -ge "$goal" ]; then echo "This standby streams, and has caught up."; exit 0; fi
  fi
  if [ "$position" != "$before" ]; then before=$position progressed=$now; fi
  if [ $((now - progressed)) -ge 120 ]; then
    [ "$end" != 0 ] || fail "This standby has not streamed from a primary for two minutes. The log of its container has the reason."
    fail "This standby has replayed no WAL for two minutes. Check pg_is_wal_replay_paused(), and look for long queries on it."
  fi
  sleep 1
done
require_no_later_primary
echo "This pod is the primary."
