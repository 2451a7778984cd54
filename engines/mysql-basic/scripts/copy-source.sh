#!/bin/sh
# The task copy-source. It replaces the databases of a replica by a dump of its source, and lets it follow from that position on.
# It gets the source's accounts too. The task can be repeated after a failure.
# shellcheck disable=SC2016,SC2154 # The backquotes are SQL, and the included files set the variables.
set -eu
export LC_ALL=C
. ./client.sh

. ./replication.sh

. ../../shared/backup.sh

. ./catalogue.sh

. ./select-limit.sh

. ./accounts.sh

. ./gap.sh

. ./own-rows.sh

UNREACHABLE="The source cannot be asked. $LOGIN_ADVICE Nothing was changed."

# While `source_host` is set, the functions of the dump ask the source.
on_socket() {
  client_program=$1
  shift
  if [ "$program" = mariadb ]; then set -- --skip-ssl-verify-server-cert "$@"; fi
  if [ -n "${source_host:-}" ]; then
    set -- --host="$source_host" --port="$(field Source_Port)" --protocol=tcp "$@"
  else
    set -- --host=localhost --protocol=socket ${socket:+"--socket=$socket"} "$@"
  fi
  "$client_program" --user="$user" --default-character-set=utf8mb4 --max-allowed-packet=1G "$@"
}

in_source() { (source_host=$(field Source_Host) && "$@"); }

# replica VERB runs STOP REPLICA or START REPLICA, with the word that this server knows.
replica() { query "$1 slave" 2> /dev/null || query "$1 replica"; }

# Without a binary log of their own, the replica's changes reach no other server, and get no GTID.
run_unlogged() { { echo 'set sql_log_bin = 0;'; cat; } | run_input "$@"; }

# Succeeds if this MySQL has replicated transactions that its source lacks, as after the source was restored from a backup.
has_foreign_transactions() {
  if $is_mariadb; then return 1; fi
  replicated=$(query "select hex(gtid_subtract(@@global.gtid_executed, concat(@@server_uuid, ':1-9223372036854775806')))") || exit 1
  is_subset=$(in_source query "select gtid_subset(convert(x'$replicated' using ascii), @@global.gtid_executed)") || fail "$UNREACHABLE"
  [ "$is_subset" != 1 ]
}

# A replica whose source has lost its data may have the only copy.
require_source_with_all_data() {
  gap=''
  if has_gap; then explain_gap; fi
  if [ "$gap" = lost ] || has_foreign_transactions; then
    fail "The source lacks transactions that $GUARDIAN_POD has applied, so this pod may have the only copy of some rows. $(advise_rescue) Nothing was changed."
  fi
  names="select $(one_line "concat($TABLE)") $TABLES"
  of_source=$(in_source query "$names") || fail "$UNREACHABLE"
  only_here=$(lines "$of_source" -- "$(query "$names")" | awk '
    $0 == "--" { is_own = 1; next }
    !is_own { known[$0] }
    is_own && !($0 in known) && ++count <= 10' | join_lines)
  [ -z "$only_here" ] ||
    fail "Only $GUARDIAN_POD has these tables: $only_here. $(advise_rescue) If they were dropped on purpose, drop them here after SET sql_log_bin = 0. Nothing was changed."
}

# Prints the databases of the source with the statement that sets the replica's position. MySQL locks the tables for a moment to read that.
print_source() {
  databases=$(query "select schema_name $DATABASES") && find_invalid_views &&
    invalid_views=$(query "select concat('--ignore-table=', table_schema, '.', table_name) $RELATIONS and $is_invalid_view") || return 1
  if command -v mariadb-dump > /dev/null; then set -- mariadb-dump; else set -- mysqldump; fi
  find_unlimited_option "$1" || return 1
  set -- "$@" ${unlimited:+"$unlimited"}
  if "$1" --help | grep -q -e --source-data; then position=--source-data; else position=--master-data; fi
  # With GTIDs, the position is only a comment. Its lock keeps the GTIDs and the snapshot together.
  if [ "$(field Auto_Position)" = 1 ]; then set -- "$@" "$position=2" --set-gtid-purged=ON; else set -- "$@" "$position=1"; fi
  case $(field Using_Gtid) in Slave_Pos | Current_Pos) set -- "$@" --gtid;; esac
  if $is_mariadb && [ -n "$(query "show variables like 'system_versioning_insert_history'")" ]; then set -- "$@" --dump-history; fi
  set -- "$@" --single-transaction --quick --hex-blob --no-tablespaces --skip-add-locks --routines --triggers --events
  lines "$invalid_views" '--databases' -- "$databases" | {
    while IFS='' read -r argument; do set -- "$@" ${argument:+"$argument"}; done
    on_socket "$@"
  } || return 1
  echo "select '$END_MARK';"
}

# The snapshot does not cover such tables, so the replica would apply their newer changes a second time.
require_only_transactional_tables() {
  others=$(in_source query "select $(one_line "concat($TABLE)") $TABLES and engine in ('MyISAM', 'Aria', 'MEMORY', 'CSV', 'ARCHIVE') limit 10") ||
    fail "$UNREACHABLE"
  [ -z "$others" ] || fail "These tables of the source have no transactions, so they cannot be copied as of one moment:" \
    "$(lines "$others" | tr '\n' ' ')Convert them with ALTER TABLE ... ENGINE = InnoDB first. Nothing was changed."
}

# The new position skips the changes of accounts too, so those of the source take the place of all but the task's own.
drop_databases_and_accounts() {
  query "select concat('drop database ', $(identifier schema_name), ';') $DATABASES" | { echo 'set foreign_key_checks = 0;'; cat; } | run_unlogged
  statement="concat('drop user ', $ACCOUNT)"
  if $is_mariadb; then statement="if(is_role = binary 'Y', concat('drop role ', quote(user)), $statement)"; fi
  query "select concat($statement, ';') $ACCOUNTS and user <> 'PUBLIC' and cast(user as binary) <> $(bytes "$user")" |
    run_unlogged --force > /dev/null 2>&1 || warn "Some accounts of $GUARDIAN_POD could not be dropped, such as mandatory roles, so they keep their privileges."
}

copy_databases() {
  # The dump sets the GTIDs of a server that has none.
  if ! $is_mariadb && [ "$(in_source query 'select @@gtid_mode')" = ON ]; then
    query 'reset master' 2> /dev/null || query 'reset binary logs and gtids'
  fi
  # The client quotes a statement that fails, which may have rows.
  output=$(in_source print_source | run_unlogged 2>&1 | grep -aE "^(ERROR [0-9]|$END_MARK\$)" | cut -d : -f 1,2) || true
  [ "$output" = "$END_MARK" ] || fail "The copy has failed, so $GUARDIAN_POD has only a part of the data, and does not replicate. Repeat this task. ${output%%:*}"
}

print_source_accounts() {
  find_invalid_views
  print_accounts
  find_grants
  lines "$grants" | with_oracle_mode
}

# An event runs only in the source, whose changes then arrive here.
disable_events() {
  definer="concat(quote(substring_index(definer, '@', 1)), '@', quote(substring_index(definer, '@', -1)))"
  query "select concat('alter definer = ', $definer, ' event ', $(identifier event_schema), '.', $(identifier event_name), ' disable on slave;')
    from information_schema.events where $(is_users event_schema) and status = 'ENABLED'" | run_unlogged
}

restore_settings() { query "$settings" || warn "The limits and event_scheduler of $GUARDIAN_POD stay changed until it restarts."; }

change_settings() {
  settings="'set global max_allowed_packet = ', @@global.max_allowed_packet, ', global log_bin_trust_function_creators = ', @@log_bin_trust_function_creators"
  $is_mariadb || settings="$settings, ', global super_read_only = ', @@super_read_only"
  settings=$(query "select concat($settings, if(@@event_scheduler = 'ON', ', global event_scheduler = on', ''))")
  trap restore_settings EXIT
  trap 'exit 1' TERM INT HUP
  $is_mariadb || query 'set global super_read_only = off'
  query 'set global max_allowed_packet = 1073741824, global log_bin_trust_function_creators = on'
  case $settings in *event_scheduler*) query 'set global event_scheduler = off';; esac
}

wait_for_replication() {
  for _ in $(seq 30); do
    read_replica_status
    if is_replicating; then return; fi
    sleep 1
  done
  fail "$GUARDIAN_POD has the data of its source, but does not replicate. $(replication_error)"
}

connect
read_replica_status
[ -n "$status" ] || fail "$GUARDIAN_POD is no replica. Nothing was changed."
$sees_everything || fail "The user $user may not copy all data. $LOGIN_ADVICE Nothing was changed."
require_source_with_all_data
require_no_own_transactions
require_only_transactional_tables
[ -n "$(in_source query "select 1 $DATABASES limit 1")" ] || fail 'The source has no database. Nothing was changed.'
! $is_mariadb || in_source finds_gtids_in_log || in_source query 'flush local binary logs' || fail "$UNREACHABLE"
keep_rows_unless_compared
replica stop
change_settings
# This table outlasts the pod, and keeps a dump from being made here.
lines "create database if not exists ${LOADS%.*}; create table if not exists $LOADS (name varbinary(256) primary key);" | run_unlogged
# A view needs its definer, but a grant on a table needs that table.
accounts=$(in_source print_source_accounts)
drop_databases_and_accounts
lines "$accounts" | run_unlogged --force > /dev/null 2>&1 || true
copy_databases
# The source may have got further accounts before the snapshot.
accounts=$(in_source print_source_accounts)
lines "$accounts" | run_unlogged --force > /dev/null 2>&1 || warn "Some privileges of the source were not granted in $GUARDIAN_POD."
disable_events
lines "drop table $LOADS;" | run_unlogged
[ -n "$(query "show tables in ${LOADS%.*}")" ] || lines "drop database ${LOADS%.*};" | run_unlogged
replica start
wait_for_replication
echo "$GUARDIAN_POD has a new copy of its source's data, and replicates again."
