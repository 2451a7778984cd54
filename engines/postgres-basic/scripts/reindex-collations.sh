#!/bin/sh
# Rebuilds the indexes of each database whose collation version has changed, and only then records the new version. Each table is locked
# while its indexes are rebuilt.
set -eu
. ./client.sh

. ./collations.sh

# run_result DATABASE QUERY runs the statements that the query returns.
run_result() { _statements=$(sql_in "$1" "$2") && { [ -z "$_statements" ] || sql_in "$1" "$_statements" > /dev/null; }; }

REFRESH="select format('alter collation %s.%I refresh version;', collnamespace::regnamespace, collname)"

repair() {
  run_result "$1" "select format('reindex database %I', current_database())" ||
    fail "The indexes of $1 were not all rebuilt, so its recorded version stays. If a unique index has found duplicates, delete them, and run this task again."
  run_result "$1" "$REFRESH $INDEXED_COLLATIONS"
  if records_database_collations; then
    # ALTER DATABASE refuses a change from or to a library without versions, such as musl.
    sql_in "$1" 'update pg_database set datcollversion = pg_database_collation_actual_version(oid) where datname = current_database()'
  fi
  printf '%s\n' "The indexes of $1 are rebuilt."
}

export PGOPTIONS='-c statement_timeout=0 -c lock_timeout=0 -c default_transaction_read_only=off -c search_path=pg_catalog'
find_superuser_login || fail "The hooks cannot log in as a superuser. Set PGUSER and PGPASSWORD in the container to those of one."
changed=$(changed_databases all)
[ -n "$changed" ] || { echo "No collation version has changed."; exit 0; }
printf '%s\n' "$changed" | while IFS='' read -r database; do repair "$database" < /dev/null; done
# These versions stand for all databases, so they come last.
records_database_collations || sql "update pg_collation set collversion = pg_collation_actual_version(oid) where oid in (select oid $OLD_LOCALES)"
rm -f "${GUARDIAN_DIR:-/guardian}/collations"
