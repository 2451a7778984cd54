# shellcheck shell=sh disable=SC2153,SC2154 # The files of a backup task share their variables.
# Decides whether `load` may take the place of what the server has, and removes that.

# is_loaded COLUMN prints the condition for a database that this load concerns.
is_loaded() { if [ -z "${GUARDIAN_DATABASE:-}" ]; then echo true; else echo "cast($1 as binary) = $(bytes "$GUARDIAN_DATABASE")"; fi; }

# What follows FROM in a query for the data of a table. Deleted rows in a history are data, and so is a sequence that has given out a value.
DATA="concat($TABLE, case table_type when 'SYSTEM VERSIONED' then ' for system_time all'
  when 'SEQUENCE' then ' where next_not_cached_value <> start_value or cycle_count > 0' else '' end)"

# Prints the server's error from the output of a client, without the text of a statement, which may have the hash of a password.
error_in() { lines "$1" | sed -n "s/ near '.*//; s/; check the manual.*//; s/\.\$//; s/^\(ERROR [0-9]*\)[^:]*:/\1:/p" | tail -n 1; }

require_visible_databases() {
  ! $sees_everything || return 0
  unreadable=$(print_restricted_databases "$(is_loaded schema_name)")
  hidden=$(print_hidden_databases) || refuse_unknown "the user $user may not see all databases, and the data directory cannot be read"
  # The user can neither drop nor create a database that is hidden from it, so the others do not matter for a single one.
  [ -z "${GUARDIAN_DATABASE:-}" ] || hidden=$(lines "$hidden" | grep -xF -e "$GUARDIAN_DATABASE") || true
  unreadable=$(lines "$unreadable" "$hidden" | join_lines)
  [ -z "$unreadable" ] || refuse_unknown "the user $user may not read everything in $unreadable"
}

# Rows that are not committed yet count, too.
require_replaceable() {
  require_visible_databases
  inspection=$(query "select concat('select ', quote(concat('inspecting ', $(one_line "concat($TABLE)"))), '; select ',
      quote(concat(if(table_type = 'SEQUENCE', 'sequence ', 'table '), $(one_line "concat($TABLE)"))), ' from ', $DATA, ' limit 1;')
    $RELATIONS and table_type <> 'VIEW' and $(is_loaded table_schema)")
  found=$(lines 'set session transaction isolation level read uncommitted; set lock_wait_timeout = 30;' "$inspection" | run_input --unbuffered 2>&1) ||
    refuse_unknown "$(lines "$found" | sed -n 's/^inspecting //p' | tail -n 1) cannot be read ($(error_in "$found"))"
  if may_replace; then
    found=$(query "select concat($TABLE) $TABLES and $(is_loaded table_schema) and engine in ('S3', 'CONNECT') limit 1")
    [ -z "$found" ] || refuse_data "the rows of $found, which no dump can save before they are replaced"
    print_lost_histories "$(is_loaded table_schema)" > "$work/histories"
    while IFS='' read -r table; do
      [ "$(query "select count(*) = (select count(*) from $table for system_time all) from $table")" = 1 ] ||
        refuse_data "the history of $table, which no dump can save before it is replaced"
    done < "$work/histories"
  else
    found=$(lines "$found" | sed -En '/^(table|sequence) /p' | head -n 1)
    [ -z "$found" ] || refuse_data "$found"
  fi
}

# Prints the name of each database as a comment, and then the statements that drop it if it is still empty. They hold a lock from the check
# until the tables are gone. A check that finds something fails with error 1242, because its subquery has two rows.
# Each table has its own DROP TABLE, because MySQL 8 fails if one statement drops a locked table and then another one that refers to it.
print_replacements() {
  check="'set @none = (select 1 union all select 1 from '"
  in_scope="$RELATIONS and $(is_loaded table_schema)"
  query "select statements from (
    select cast(schema_name as binary) name, 1 step, cast(concat('-- ', $(identifier schema_name)) as binary) statements $DATABASES and $(is_loaded schema_name)
    union all select cast(table_schema as binary), 2, cast(concat('lock tables ', group_concat($TABLE, ' write'), '; ',
        group_concat($check, $DATA, ' limit 2);' separator ' '), group_concat(' drop table ', $TABLE, ';' separator ''), ' unlock tables;') as binary)
      $in_scope and $IS_TABLE group by 1
    union all select cast(table_schema as binary), 3, cast(concat($check, $DATA, ' limit 2);') as binary) $in_scope and table_type = 'SEQUENCE'
    union all select cast(schema_name as binary), 4, cast(concat($check, 'information_schema.tables where table_schema = ', quote(schema_name), ' and ',
        $(bytes "$IS_TABLE"), ' limit 2); drop database ', $(identifier schema_name), ';') as binary) $DATABASES and $(is_loaded schema_name)
    ) steps order by name, step"
}

# An open transaction that has only read a table still keeps it from being dropped.
require_unused_tables() {
  locks=$(query "select concat('select ', quote(concat('inspecting ', min($(one_line table_schema)))), '; lock tables ', group_concat($TABLE, ' write'), '; unlock tables;')
    $TABLES and $(is_loaded table_schema) group by cast(table_schema as binary)")
  found=$(lines 'set lock_wait_timeout = 20;' "$locks" | run_input --unbuffered 2>&1) || refuse_unknown \
    "the tables of $(lines "$found" | sed -n 's/^inspecting //p' | tail -n 1) cannot be locked, perhaps because of an open transaction ($(error_in "$found"))"
}

# Ends the client sessions that may hold a lock in the databases that are replaced.
end_sessions() {
  holds_lock="$(is_loaded db)"
  ! $is_mysql_8 || holds_lock="$holds_lock or id in (select processlist_id from performance_schema.threads
    join performance_schema.metadata_locks on thread_id = owner_thread_id where $(is_loaded object_schema))"
  kills=$(query "select concat('kill ', id, ';') from information_schema.processlist where id <> connection_id() and ($holds_lock)
    and command in ('Sleep', 'Query', 'Execute') and user not in ('system user', 'event_scheduler', 'mysql.session')")
  lines "$kills" | run_input --force > /dev/null 2>&1 || true
}

drop_databases() {
  for patience in 3 10 60; do
    drops=$(query "select concat('select ', quote(concat('dropping ', $(one_line schema_name))), '; /*!80022 alter database ', $(identifier schema_name), ' read only = 0 */;',
      ' drop database if exists ', $(identifier schema_name), ';') $DATABASES and $(is_loaded schema_name)")
    if found=$(lines "set foreign_key_checks = 0, lock_wait_timeout = $patience;" "$drops" | run_input --unbuffered 2>&1); then return; fi
    case $found in *'ERROR 1205'* | *'ERROR 1213'*) end_sessions;; *) break;; esac
  done
  fail_load "the database $(lines "$found" | sed -n 's/^dropping //p' | tail -n 1) cannot be replaced ($(error_in "$found"))"
}
