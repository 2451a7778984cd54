#!/bin/sh
# The tasks dump, load and verify. A dump is the SQL of pg_dumpall, with all roles and databases, so psql can load it, too.
set -eu
. ./client.sh

. ../../shared/backup.sh

DATABASES="from pg_database where datallowconn and datname <> 'template0'"
# An extension fills its own tables when it is created, so they are not the user's data.
TABLES="from pg_class c where relkind = 'r' and relpersistence <> 't' and oid >= 16384
  and not exists (select from pg_depend where classid = 'pg_class'::regclass and objid = c.oid and deptype = 'e')"

# A terse error quotes neither a row nor the hash of a password.
run_input() { psql -XAtqw -v ON_ERROR_STOP=1 -v VERBOSITY=terse; }
query() { printf '%s\n' "$1" | run_input; }

connect() {
  find_server || true
  case $(psql -XAtqwc '' 2>&1) in *"Peer authentication failed"*) export PGHOST=127.0.0.1;; esac
  export PGOPTIONS='-c statement_timeout=0 -c client_min_messages=error'
  is_superuser=$(query 'show is_superuser')
  [ "$is_superuser" = on ] || fail "The user $PGUSER is not a superuser. Set PGUSER and PGPASSWORD in the container to those of one."
  is_standby=$(query 'select pg_is_in_recovery()')
}

# for_each_table QUERY runs the query for each table of each database. %1$s stands for the table, and %1$L for its name as a string.
for_each_table() {
  databases=$(query "select datname $DATABASES") || return 1
  printf '%s\n' "$databases" | while IFS='' read -r database; do
    printf '%s\n' "select format('$1', oid::regclass) $TABLES and (relpersistence = 'p' or not pg_is_in_recovery()) \\gexec" |
      (export PGDATABASE="$database"; run_input) || exit 1
  done
}

require_streaming() {
  is_current=$(query "select pg_last_wal_replay_lsn() >= latest_end_lsn or now() - pg_last_xact_replay_timestamp() < '5 min'
    from pg_stat_wal_receiver where status = 'streaming'")
  [ "$is_current" = t ] || decline "it streams from no primary, or is more than 5 minutes behind"
}

reconfigure() { query "alter system $1" && query 'select pg_reload_conf()' > /dev/null; }

# Without feedback, the primary removes row versions that the dump still needs, and the standby then cancels the dump.
send_feedback_meanwhile() {
  if [ "$(query 'show hot_standby_feedback')" = off ] && reconfigure 'set hot_standby_feedback = on'; then
    trap 'reconfigure "reset hot_standby_feedback"' EXIT
    trap 'exit 143' TERM
  fi
}

dump() {
  if [ "$is_standby" = t ]; then
    require_streaming
    send_feedback_meanwhile
  fi
  echo "$HEADER postgresql"
  query "select '-- database ' || quote_ident(datname) $DATABASES and datname not in ('postgres', 'template1')"
  # A new pod lacks the directories of tablespaces. A restored subscription would name the replication slot of the original.
  pg_dumpall --no-password --no-tablespaces --no-subscriptions
  echo "select '$END_MARK';"
}

is_existing_role() { printf '%s\n' "$roles" | grep -qxF -e "$1"; }

# Passes the dump on. Its first part is adapted to what the installation has created: roles keep their new passwords, the role of the
# hooks stays as it is, and empty databases make way for those of the dump.
adapt_dump() {
  while IFS='' read -r line; do
    case $line in
      '-- database '*) line="drop database if exists ${line#-- database } with (force);";;
      'CREATE ROLE '*)
        role=${line#CREATE ROLE }
        if is_existing_role "${role%;}"; then continue; fi;;
      "ALTER ROLE $own_role WITH "*) continue;;
      'ALTER ROLE '*' WITH '*" PASSWORD '"*)
        role=${line#ALTER ROLE }
        if is_existing_role "${role% WITH *}"; then line="${line% PASSWORD \'*};"; fi;;
      '-- Databases') break;;
    esac
    printf '%s\n' "$line"
  done
  cat
}

# shellcheck disable=SC2016 # PostgreSQL replaces %1$s.
load() {
  [ "$is_standby" = f ] || fail "$GUARDIAN_POD is a standby. Load the dump in the primary."
  used=$(for_each_table 'select %1$L from only %1$s limit 1')
  [ -z "$used" ] || refuse_data "table $(first_line "$used")"
  read_header postgresql
  roles=$(query 'select quote_ident(rolname) from pg_roles')
  own_role=$(query 'select quote_ident(current_user)')
  PGOPTIONS="$PGOPTIONS -c log_statement=none -c log_min_error_statement=panic -c log_min_duration_statement=-1"
  begin_load
  # The hooks need the database postgres, so only its empty tables make way.
  query "select format('drop table if exists %s cascade', oid::regclass) $TABLES \\gexec"
  last=$(adapt_dump | run_input | tail -n 1)
  [ "$last" = "$END_MARK" ] || fail_load "it is truncated, or PostgreSQL has rejected a statement"
  for_each_table 'analyze %1$s'
}

# The cast makes the server read each value, also those that are stored outside their row.
# shellcheck disable=SC2016 # PostgreSQL replaces %1$s.
verify() {
  counts=$(for_each_table 'select count(row(t.*)::text) from only %1$s t') || fail "The database is damaged: a table cannot be read."
  rows=$(echo "$counts" | awk '{ sum += $1 } END { printf "%.0f", sum }')
  report_content "$rows" "$rows rows in $(echo "$counts" | grep -c .) tables"
}

connect
run_task
