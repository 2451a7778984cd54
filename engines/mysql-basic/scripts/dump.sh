# shellcheck shell=sh disable=SC2016,SC2153,SC2154 # The files of a backup task share their variables.
# The task dump.

. ../../shared/catch-up.sh

. ./positions.sh

. ./session.sh

. ./log-position.sh

. ./renames.sh

. ./blocking.sh

. ./select-limit.sh

has_applied() { read_replica_status && [ "$(own_position)" -ge "$goal" ]; }

# is_synchronised SETTING reads with a setting that makes a member wait for all that its cluster has committed.
is_synchronised() { query "set $1; begin; select count(*) from information_schema.schemata; commit" > /dev/null; }

DATA_NAMES="select $(one_line "$(identifier schema_name)") $DATABASES; select $(one_line "concat($TABLE)") $TABLES"

names_in_source() { ask "$(field Source_Host)" "$DATA_NAMES" --port="$(field Source_Port)"; }

# A replica that has missed old binary logs, or filters them, runs without an error. `expected` has what its source had before the replica
# caught up. The source is asked again, so that a table that was dropped meanwhile does not count.
require_data_of_source() {
  present=$(query "$DATA_NAMES")
  remaining=$(names_in_source) || remaining=$expected
  missing=$(lines "$expected" -- "$present" -- "$remaining" | awk '
    $0 == "--" { list++; next }
    !list { names[$0] }
    list == 1 { delete names[$0] }
    list == 2 && ($0 in names) && ++count <= 11 { print (count > 10 ? "and more" : $0) }' | join_lines)
  [ -n "$missing" ] || return 0
  if has_better_member; then decline "it lacks these databases and tables of its primary: $missing"; fi
  warn "The dump lacks these databases and tables of the primary, because $GUARDIAN_POD does not have them: $missing."
}

is_temporary_server() { (describe_server && $is_temporary); }

require_current_data() {
  if [ -n "$status" ]; then
    is_replicating || decline "its replication has stopped"
    [ "$(field SQL_Delay)" = 0 ] || decline "it is a delayed replica"
    expected=$(names_in_source) || expected=''
    goal=$(source_position) || { without_primary "$(on_source 'do 1' 2>&1)"; goal=$(received_position); }
    catch_up has_applied
    [ -z "$expected" ] || require_data_of_source
  fi
  if query "show global variables like 'wsrep_on'" | grep -q 'ON$'; then
    query "show global status like 'wsrep_local_state_comment'" | grep -q 'Synced$' || decline "it is not synced with its cluster"
    is_synchronised 'wsrep_sync_wait = 1' || decline "it is behind its cluster"
  fi
  if [ -n "$(query "show global variables like 'group_replication_group_name'" | cut -f 2)" ]; then
    state=$(query 'select member_state from performance_schema.replication_group_members where member_id = @@server_uuid')
    [ "$state" = ONLINE ] || decline "it is not an online member of its group"
    is_synchronised "wait_timeout = 15, group_replication_consistency = 'BEFORE'" || decline "it is behind its group"
  fi
}

require_readable_databases() {
  odd=$(query "select $(one_line schema_name) $DATABASES and instr(schema_name, char(10)) limit 1")
  [ -z "$odd" ] || fail "The database $odd cannot be dumped, because its name has a line break."
  ! $sees_everything || return 0
  unreadable=$(print_restricted_databases)
  hidden=$(print_hidden_databases) || warn "The dump lacks any database that the user $user may not see, and the data directory cannot be read to tell whether there is one."
  unreadable=$(lines "$unreadable" "$hidden" | join_lines)
  [ -z "$unreadable" ] || fail "The user $user may not read everything in these databases: $unreadable. $LOGIN_ADVICE"
  warn "The dump lacks the accounts and their privileges, because the user $user may not read them. $LOGIN_ADVICE"
}

# run_mysqldump OPTION... dumps the databases in `databases`, without the views in `invalid_views`.
run_mysqldump() {
  if command -v mariadb-dump > /dev/null; then set -- mariadb-dump "$@"; else set -- mysqldump "$@"; fi
  # The restored server has a history of its own, which its replicas follow.
  $is_mariadb || set -- "$@" --set-gtid-purged=OFF
  if "$1" --help | grep -q -e '--init-command='; then set -- "$@" --init-command="$SESSION"; fi
  find_unlimited_option "$1" || return 1
  set -- "$@" ${unlimited:+"$unlimited"}
  # With no-autocommit, each table would be loaded as one transaction, whose size Galera limits.
  set -- "$@" --single-transaction --quick --hex-blob --no-tablespaces --skip-add-locks --skip-no-autocommit --comments
  lines "$invalid_views" '--databases' -- "$databases" | {
    while IFS='' read -r argument; do set -- "$@" ${argument:+"$argument"}; done
    unless_blocking "$@"
  }
}

print_databases() {
  databases=$(query "select schema_name $DATABASES order by cast(schema_name as binary)")
  [ -n "$databases" ] || return 0
  set -- --routines --triggers --add-drop-database
  if $is_mariadb && can_dump_history; then
    set -- "$@" --dump-history
    # mariadb-dump counts a history of transaction IDs as an error, and goes on without it only with --force. Any other error still fails the dump.
    if [ -n "$lost_histories" ]; then
      errors=$(dump_with_position "$@" --force 2>&1 >&3) || [ $? = 6 ] || fail "mariadb-dump has failed. $errors"
      errors=$(lines "$errors" | grep -v 'with transaction-precise history$') || true
      [ -z "$errors" ] || fail "$errors"
      return
    fi
  fi
  dump_with_position "$@"
} 3>&1

# A column can name a spatial reference system that the user has defined.
print_reference_systems() {
  $is_mysql_8 || return 0
  query "select concat('CREATE SPATIAL REFERENCE SYSTEM IF NOT EXISTS ', srs_id, ' NAME ', quote(srs_name), ' DEFINITION ', quote($(one_line definition)),
      if(organization is null, '', concat(' ORGANIZATION ', quote(organization), ' IDENTIFIED BY ', organization_coordsys_id)),
      if(description is null, '', concat(' DESCRIPTION ', quote($(one_line description)))), ';')
    from information_schema.st_spatial_reference_systems where srs_id <> 0 and not (organization <=> 'EPSG' and organization_coordsys_id <=> srs_id)"
}

dump() {
  refuse_temporary_server is_temporary_server
  read_replica_status
  is_taken_as_it_is || require_current_data
  may_replace || require_finished_load
  find_event_statuses
  require_readable_databases
  find_invalid_views
  lost_histories=$(print_lost_histories)
  invalid_views=$(query "select concat('--ignore-table=', table_schema, '.', table_name) $RELATIONS and $is_invalid_view")
  warn_of_omissions_in_databases
  if $sees_everything; then warn_of_omissions_in_server; fi

  echo "$HEADER $kind"
  echo 'SET NAMES utf8mb4;'
  [ -z "$invalid_views" ] || query "select $(one_line "concat('-- Invalid view ', $TABLE, ': ', view_definition)") from information_schema.views where $is_invalid_view"
  grants=''
  if $sees_everything; then
    print_reference_systems
    print_accounts
    find_grants
  fi
  # A view needs the privileges of its definer, but a grant on a table needs that table.
  lines "$grants" | sed '/`\.`/d'
  table_ids=$(print_table_ids)
  print_databases
  require_same_names "$table_ids"
  lines "$grants" | sed -n '/`\.`/p' | with_oracle_mode
  print_events
  echo "select '$END_MARK';"
}
