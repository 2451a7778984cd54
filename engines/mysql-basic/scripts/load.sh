# shellcheck shell=sh disable=SC2153,SC2154 # The files of a backup task share their variables.
# The task load. It runs the dump as rewrite.sh passes it on, and then the grants, the views and the events.

LOAD_SESSION="set lock_wait_timeout = 600, foreign_key_checks = 0, time_zone = '+00:00', net_read_timeout = 86400;"
# The original server has accepted everything in the dump. Only an administrator may switch these checks off.
NO_CHECKS='set innodb_strict_mode = off /*!80013 , sql_require_primary_key = off */ /*!80030 , sql_generate_invisible_primary_key = off */;'

# A server with a binary log refuses such a function unless log_bin_trust_function_creators is on, and so does the replica that gets it.
UNSAFE_FUNCTIONS="select count(*) from information_schema.routines where routine_type = 'FUNCTION' and is_deterministic = 'NO'
  and sql_data_access in ('CONTAINS SQL', 'MODIFIES SQL DATA') and $(is_users routine_schema)"
TRUST='global log_bin_trust_function_creators'

# A value can be twice as long in the dump as it was for the application. A login that may not change these limits has to do with them.
raise_limits() {
  limits=$(query "select concat('set global max_allowed_packet = ', @@global.max_allowed_packet, ', $TRUST = ', @@log_bin_trust_function_creators)")
  query "set global max_allowed_packet = 1073741824, $TRUST = on" 2> /dev/null || limits=''
  for peer in ${GUARDIAN_PEERS:-}; do
    if [ "$(ask "$peer" 'select @@log_bin and not @@log_bin_trust_function_creators')" = 1 ] && ask "$peer" "set $TRUST = on"; then
      trusting_peers="$trusting_peers $peer"
    fi
  done
}

restore_limits() {
  [ -z "$limits" ] || query "$limits" || warn "max_allowed_packet and log_bin_trust_function_creators stay raised until $GUARDIAN_POD restarts."
  [ -n "$trusting_peers" ] || return 0
  functions=$(query "$UNSAFE_FUNCTIONS") || return 0
  for peer in $trusting_peers; do
    for _ in $(seq 60); do
      if [ "$(ask "$peer" "$UNSAFE_FUNCTIONS")" = "$functions" ] && ask "$peer" "set $TRUST = off"; then continue 2; fi
      sleep 1
    done
    warn "log_bin_trust_function_creators stays on in ${peer%%.*} until it restarts, because it has not received all stored functions yet."
  done
}

# run_steps runs its input, which has to end with END_MARK.
run_steps() {
  # The client quotes a statement that fails, which may have rows or the hash of a password.
  output=$({ echo "$LOAD_SESSION"; ! $sees_everything || echo "$NO_CHECKS"; cat; } | run_input --unbuffered 2>&1 | grep -aE "^(ERROR [0-9]|$STEP|$END_MARK\$)") || true
  error=$(error_in "$output")
  [ -n "$error" ] || [ "$(last_line "$output")" != "$END_MARK" ] || return 0
  step=$(lines "$output" | sed -n "s/^$STEP//p" | tail -n 1)
  case $step/$error in
    'the empty database '*'/ERROR 1242'*) fail_load "an application has written to the database ${step#the empty database } meanwhile, and its data was kept";;
    */) fail_load "it is truncated in ${step:-its start}";;
    */'ERROR 1064'*) fail_load "it is truncated, or this server does not understand a statement for ${step:-its start} ($error)";;
    *) fail_load "the server has rejected a statement for ${step:-its start} ($error)";;
  esac
}

run_held_back() { { cat "$work/$1"; echo "select '$END_MARK';"; } | run_steps; }

# A privilege that this server does not know, or whose object no longer exists, is left out with a warning.
run_grants() {
  if grep '^REVOKE ' "$work/grants" | grep -qv '^REVOKE ALL PRIVILEGES ' && [ "$(query 'select @@partial_revokes')" = 0 ]; then
    query 'set global partial_revokes = on'
    for peer in ${GUARDIAN_PEERS:-}; do ask "$peer" 'set global partial_revokes = on' || true; done
    warn "partial_revokes was switched on, because accounts of the dump need it. Add it to the configuration of all members."
  fi
  output=$({ echo '/*M!100000 set sql_mode = NO_AUTO_CREATE_USER */;'; with_oracle_mode < "$work/grants"; echo "select '$END_MARK';"; } | run_input --force 2>&1) || true
  lines "$output" | grep '^ERROR [0-9]' | while IFS='' read -r error; do
    line=${error#* at line }
    line=${line%%:*} error=$(error_in "$error")
    code=${error%%:*}
    case $line in '' | *[!0-9]* | 1) fail_load "the privileges cannot be granted ($error)";; esac
    statement=$(sed -n "$((line - 1))s/;\$//p" "$work/grants")
    case $statement/${code#ERROR } in
      GRANT*/1054 | GRANT*/1064 | GRANT*/114[69] | GRANT*/1305 | GRANT*/3619 | SET*/1959) warn "The load has left out $statement ($error).";;
      *) fail_load "the server has rejected $statement ($error)";;
    esac
  done
  lines "$output" | grep -qxF "$END_MARK" || fail_load 'the connection was lost while the privileges were granted'
}

record_load() {
  $sees_everything || return 0
  query "create database if not exists ${LOADS%.*}; create table if not exists $LOADS (name varbinary(256) primary key);
    replace into $LOADS values ($(bytes "${GUARDIAN_DATABASE:-}"))"
}

record_success() {
  $sees_everything || return 0
  remaining=$(query "delete from $LOADS where $(is_loaded name); select count(*) from $LOADS")
  [ "$remaining" = 0 ] || return 0
  remaining=$(query "drop table $LOADS; select count(*) from information_schema.tables where table_schema = '${LOADS%.*}'")
  [ "$remaining" != 0 ] || query "drop database ${LOADS%.*}"
}

# Reads the output of rewrite_dump.
receive_dump() {
  # This is a subshell, which has to stop for a faulty program just as the script does.
  trap 'exit 1' USR1
  # shellcheck disable=SC2034 # The generator's stop_for_program signals this process.
  read -r script_pid _ < /proc/self/stat
  IFS='' read -r outcome || true
  case $outcome in
    found) ;;
    missing) fail "The dump has no database $GUARDIAN_DATABASE. Nothing was changed.";;
    truncated) fail "The dump is truncated before anything that could be loaded. Nothing was changed.";;
    *) fail 'The dump cannot be read. Nothing was changed.';;
  esac
  # It may have taken long to get to that database.
  [ -z "${GUARDIAN_DATABASE:-}" ] || require_replaceable
  begin_load
  record_load
  limits='' trusting_peers=''
  trap restore_limits EXIT
  trap 'exit 1' TERM INT HUP
  raise_limits
  if may_replace; then drop_databases; fi
  run_steps
  run_grants
  run_held_back views
  run_held_back events
  record_success
  warn_of_idle_events
}

load() {
  read_replica_status
  if [ -n "$status" ] || is_read_only; then fail "$GUARDIAN_POD is a replica, or read-only. Load the dump in the primary. Nothing was changed."; fi
  work=$(mktemp -d "${INCOMPLETE%/*}/load.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  (cd "$work" && touch accounts replacements grants views events)
  require_replaceable
  read_header "$kind"
  if $sees_everything; then query 'select user, host from mysql.user; select user, host, db from mysql.db' > "$work/accounts"; fi
  if ! may_replace; then
    require_unused_tables
    print_replacements > "$work/replacements"
  fi
  rewrite_dump | receive_dump
}
