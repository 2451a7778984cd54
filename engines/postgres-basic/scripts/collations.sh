# shellcheck shell=sh
# Finds the databases whose indexes were sorted by another version of the C library or of ICU. It needs client.sh.
define_collations() {
  IS_CHANGED='collversion is distinct from pg_collation_actual_version(oid)'
  # PostgreSQL 13 and 14 record no version for a database, but initdb has recorded one for the collation of the same name.
  OLD_LOCALES="from pg_collation where collprovider = 'c' and collversion is not null and $IS_CHANGED"
  INDEXED_COLLATIONS="from pg_collation where collprovider <> 'd' and collversion is not null
    and case when oid in (select unnest(indcollation::oid[]) from pg_index) then $IS_CHANGED end"
  DATABASES="select datname from pg_database where datallowconn and datconnlimit <> -2 and datname !~ '[[:cntrl:]]'"
}
define_collations

# sql_in DATABASE QUERY
sql_in() (export PGDATABASE="$1"; ask_server "$2")

records_database_collations() { [ "$(sql 'show server_version_num')" -ge 150000 ]; }

with_changed_default() {
  if records_database_collations; then
    sql "$DATABASES and datcollversion is distinct from pg_database_collation_actual_version(oid)"
  else
    sql "$DATABASES and lower(replace(datcollate, '-', '')) in (select lower(replace(collcollate, '-', '')) $OLD_LOCALES)"
  fi
}

# changed_databases LIMIT prints one name on each line. It looks for indexes with a collation of their own in this many databases.
changed_databases() {
  _defaults=$(with_changed_default) && _all=$(sql "$DATABASES and has_database_privilege(oid, 'connect') order by oid limit $1") || return 1
  {
    printf '%s\n' "$_defaults"
    printf '%s\n' "$_all" | while IFS='' read -r _database; do
      sql_in "$_database" "select current_database() $INDEXED_COLLATIONS limit 1" < /dev/null 2> /dev/null || true
    done
  } | (export LC_ALL=C; sort -u) | awk 'length($0)'
}

# The libraries change only with a start of the server. So a good answer is kept until then, and a bad one for five minutes.
# shellcheck disable=SC2154 # find_server sets it.
report_collations() {
  note=${GUARDIAN_DIR:-/guardian}/collations now=$(date +%s) run=$(awk 'NR == 3' "${data_directory-}/postmaster.pid" 2> /dev/null) || true
  if ! { read -r noted_run noted_time changed < "$note"; } 2> /dev/null || [ "$noted_run" != "$run" ] || { [ -n "$changed" ] && [ $((now - noted_time)) -ge 300 ]; }; then
    changed=$(changed_databases 50 2> /dev/null) || return 0
    changed=$(printf '%s\n' "$changed" | awk 'NR == 1 { names = $0 } NR == 2 { names = names " and others" } END { print names }')
    [ "$GUARDIAN_HOOK" != inspect ] || { printf '%s\n' "$run $now $changed" > "$note"; } 2> /dev/null || true
  fi
  [ -z "$changed" ] || printf '%s %s\n' "warning: The collation version has changed in the database $changed, so indexes on text can miss rows and admit duplicates." \
    "Go back to the previous image, or run the task reindex-collations, which rebuilds the indexes and then refreshes the recorded version. [collation-changed]"
}

# Prints a line if every database sorts by bytes or by PostgreSQL's own rules, and no index or partition key has a collation of a library.
report_independent_collations() {
  _sorts_alone="datcollate in ('C', 'POSIX') and coalesce(to_jsonb(d) ->> 'datlocprovider', 'c') = 'c' or to_jsonb(d) ->> 'datlocprovider' = 'b'"
  [ "$(sql "select bool_and(coalesce($_sorts_alone, false)) and count(*) <= 50 from pg_database d where datallowconn" 2> /dev/null)" = t ] || return 0
  _in_use="select count(*) from pg_collation where (collprovider = 'i' or collprovider = 'c' and collcollate not in ('C', 'POSIX'))
    and (oid in (select unnest(indcollation::oid[]) from pg_index) or oid in (select unnest(partcollation::oid[]) from pg_partitioned_table))"
  _counts=$(sql "$DATABASES" | while IFS='' read -r _database; do sql_in "$_database" "$_in_use" < /dev/null 2> /dev/null || echo unknown; done)
  case $_counts in '' | *[1-9u]*) ;; *) echo 'collations: independent';; esac
}
