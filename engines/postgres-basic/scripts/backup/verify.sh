# shellcheck shell=sh disable=SC2154 # The other parts of a backup task set the variables.
# The task verify.

# The cast makes the server read each value, also those that are stored outside their row.
READ_ALL="select format('select ''table'', count(row(t.*)::text) from only %s t', oid::regclass) $TABLES
    and (relpersistence = 'p' or not pg_is_in_recovery()) \\gexec
  select 'large objects', count(*), (select count(md5(data)) from pg_largeobject) from pg_largeobject_metadata"

verify() {
  require_finished_load
  for id in $(database_ids 'not datallowconn'); do warn "The database $(name_of "$id") was not verified, because it has ALLOW_CONNECTIONS false."; done
  ids=$(database_ids datallowconn) counts=''
  for id in $ids; do
    answer=$(query_in "$id" "$READ_ALL" 2>&1) ||
      fail "The database is damaged: a table in $(name_of "$id") cannot be read ($(cause_of "$(last_line "$answer")"))."
    counts=$(printf '%s\n' "$counts" "$answer")
  done
  # shellcheck disable=SC2046 # It prints three numbers.
  set -- $(echo "$counts" | awk -F '|' '$1 == "table" { rows += $2; tables++ } $1 == "large objects" { objects += $2 }
    END { printf "%.0f %.0f %.0f", rows, tables, objects }')
  summary="$1 rows in $2 tables"
  [ "$3" = 0 ] || summary="$summary, and $3 large objects"
  report_content $(($1 + $3)) "$summary"
}
