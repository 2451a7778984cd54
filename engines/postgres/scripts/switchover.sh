# shellcheck shell=sh
peer_user=$PGUSER peer_password=$PGPASSWORD
on_peer() ( export PGUSER="$peer_user" PGPASSWORD="$peer_password"; sql_on "$1" "$2" )

# After a password rotation, this pod has the old password until it is replaced. It then logs in to the standbys with a role whose
# random password expires after five minutes. replaced.sh drops that role.
choose_login() {
  for peer in $GUARDIAN_READY_PEERS; do
    if error=$(on_peer "$peer" 'select 1' 2>&1); then return; fi
    case $error in *"password authentication failed"*) ;; *) continue;; esac
    echo "$peer rejects the password of this pod, so the switchover uses a temporary role."
    peer_user=stateful_guardian_switchover peer_password=$(od -An -N24 -tx1 /dev/urandom | tr -d ' \n')
    PGOPTIONS='-c default_transaction_read_only=off -c log_statement=none -c log_min_duration_statement=-1 -c log_min_error_statement=panic' \
      timeout 20 psql -XAtq -v ON_ERROR_STOP=1 <<SQL
drop role if exists $peer_user;
select format('create role $peer_user superuser login password %L valid until %L', '$peer_password', now() + '5 min') \gexec
SQL
    return
  done
}

# Sets `successor` to the first ready standby that has replayed all WAL of this moment, and `others` to the other ones that stream.
# Writes go on meanwhile.
choose_successor() {
  goal=$(sql 'select pg_current_wal_flush_lsn()') began=$(date +%s)
  # A standby whose volume is full would make the database read-only.
  has_room="(pg_stat_file('pg_wal/pgsql_tmp_reserve/full', true)).size is null"
  [ ! -e "${PGDATA:-.}/pg_wal/pgsql_tmp_reserve/brake" ] || has_room=true
  while :; do
    successor='' others='' absent=''
    for peer in $GUARDIAN_READY_PEERS; do
      case $(on_peer "$peer" "select pg_last_wal_replay_lsn() >= '$goal' and $has_room and $follows_this_pod from pg_stat_wal_receiver where status = 'streaming'") in
      t) if [ -z "$successor" ]; then successor=$peer; else others="$others $peer"; fi;;
      f) others="$others $peer";;
      *) absent=$peer;;
      esac
    done
    # After a restart of the primary, its standbys connect again within 5 s.
    waited=$(($(date +%s) - began))
    if [ -n "$successor" ] && { [ -z "$absent" ] || [ $waited -ge 8 ]; }; then return; fi
    if [ -z "$others" ] && [ $waited -ge 8 ]; then fail "No standby is ready and streams, so this pod stays the primary"; fi
    [ $waited -lt 40 ] || fail "No standby has caught up within 40 s, so this pod stays the primary"
    sleep 0.2
  done
}

# Changes the settings that keep clients out. They take effect in `stop_writes`.
prepare_to_stop_writes() {
  hba=$(sql 'show hba_file')
  sql 'alter system set default_transaction_read_only = on'
  # A client can override that setting. This line affects neither replication nor the Unix socket.
  hba_line='host all all all reject # closed for a switchover'
  # This script could not connect any more if it used TCP itself.
  if [ "$(sql 'select inet_client_addr() is null')" != t ] || ! { grep -qxF "$hba_line" "$hba" || sed -i "1i $hba_line" "$hba"; }; then
    echo "$hba cannot be used to keep clients out. Only synchronous replication stops explicit READ WRITE transactions now."
  fi
}

# Ends all sessions, and sets `goal` to the end of the WAL after that. pg_terminate_backend itself would wait 0.1 s for each one.
stop_writes() {
  end_sessions="do \$\$ begin
    for attempt in 1..2000 loop
      perform pg_terminate_backend(pid) from pg_stat_activity
        where backend_type = 'client backend' and pid <> pg_backend_pid() and backend_start < now();
      if not found then return; end if;
      perform pg_sleep(0.005), pg_stat_clear_snapshot();
    end loop;
    raise 'A session has not ended within 10 s, so this pod stays the primary';
  end \$\$"
  # The second round ends sessions that have begun while the server reloaded.
  goal=$(psql -XAtq -v ON_ERROR_STOP=1 -c 'do $$ begin perform pg_reload_conf(); end $$' -c "$end_sessions" \
    -c 'do $$ begin perform pg_sleep(0.05); end $$' -c "$end_sessions" -c 'select pg_current_wal_lsn()')
}

point_others_at() {
  for other in $others; do
    { on_peer "$other" "alter system set primary_conninfo = '$(conninfo_for "$1")'" && on_peer "$other" 'select pg_reload_conf()' > /dev/null; } ||
      echo "$other could not be pointed at $1. Its rejoin does that later."
  done
}

# This server goes on writing WAL, and a standby with more of it than the successor could not follow that one. The successor also
# needs a standby for its first commit. So the others stream from the successor before writes stop.
move_others_to_successor() {
  point_others_at "$successor"
  end=$(($(date +%s) + 10))
  for other in $others; do
    until [ "$(on_peer "$other" "select sender_host = '$successor' from pg_stat_wal_receiver where status = 'streaming'")" = t ]; do
      [ "$(date +%s)" -lt $end ] || { echo "$other does not stream from $successor yet, so it may need pg_rewind."; break; }
      sleep 0.1
    done
  done
}

resume_writes() {
  admit_clients
  point_others_at "$PRIMARY_SERVICE"
}

# becomes_true ATTEMPTS CONDITION prints an expression that tries the condition every 5 ms. Clients wait meanwhile, so it saves them new logins.
becomes_true() {
  printf %s "(with recursive tries(number, is_met) as (select 0, $2 union all
    select number + 1, pg_sleep(0.005) is not null and $2 from tries where not is_met and number < $1) select bool_or(is_met) from tries)"
}

# Each wait is short, because its transaction can delay the replay.
wait_for_last_write() {
  end=$(($(date +%s) + 20))
  until [ "$(on_peer "$successor" "select $(becomes_true 100 "pg_last_wal_replay_lsn() >= '$goal'")")" = t ]; do
    [ "$(date +%s)" -lt $end ] || fail "$successor does not catch up, so this pod stays the primary"
    sleep 0.1
  done
}

# Makes a standby the primary, without losing a write. It does nothing in a standby, or if another pod has taken over already.
switch_over() {
  own=$(sql "$TIMELINE")
  if [ "$own" = 0 ] || [ -e /guardian/handed-over ]; then return; fi
  choose_login
  # If this pod is cut off from the network, a failover can begin while this script runs. The standby that it has fenced or pointed at
  # another pod must not be promoted when the network is back.
  # shellcheck disable=SC2086 # The peers are words.
  follows_this_pod="received_tli = $own and position(' ' || split_part(sender_host, '.', 1) || '.' in '$(printf ' %s.' $GUARDIAN_PEERS)') = 0"
  for peer in $GUARDIAN_PEERS; do
    if other=$(on_peer "$peer" "$TIMELINE" 2> /dev/null) && [ "$other" -gt "$own" ]; then return; fi
  done
  # Once a promotion was requested, it may happen at any time. So writes are never resumed, and no other standby is promoted.
  if [ ! -e /guardian/successor ]; then
    others=''
    trap resume_writes EXIT
    choose_successor
    move_others_to_successor
    prepare_to_stop_writes
    stop_writes
    wait_for_last_write
    echo "$successor" > /guardian/successor
    trap - EXIT
  fi
  successor=$(cat /guardian/successor)
  # pg_promote itself would look only every 0.1 s.
  promote="select pg_promote(false) and $(becomes_true 3000 'not pg_is_in_recovery()')
    from pg_stat_wal_receiver where status = 'streaming' and $follows_this_pod"
  [ "$(on_peer "$successor" "$promote")" = t ] || fail "$successor has not confirmed its promotion. This pod accepts no writes"
  touch /guardian/handed-over
  # pg_rewind 15 needs a checkpoint on the new timeline. The Service moves only when this script has ended, so it does not wait.
  on_peer "$successor" checkpoint > /dev/null 2>&1 6>&- &
  echo "$successor is the primary now."
}
