# shellcheck shell=sh disable=SC2154 # The other parts of a backup task set the variables.
# Finds rows that the storage has lost. PostgreSQL takes a page of zeros for an empty one, even with checksums, so pg_dump succeeds.
#
# A sample of 200 pages shows which tables have clearly fewer rows than at their last VACUUM. A DELETE has that effect too, so only a second
# test decides: in one snapshot, an index-only scan counts the rows of all-visible pages without reading them, and has to agree with the table.

# Returns a query for each table. That query returns the statements of the second test, if the sample calls for it.
SAMPLES="select format('select %L from only %s tablesample system (%s) having count(*) < %s;',
    format('begin isolation level repeatable read; '
        'set local enable_seqscan = off; set local enable_bitmapscan = off; select count(*) as indexed from only %1\$s \\gset'
        || E'\\n' || 'set local enable_seqscan = on; set local enable_indexscan = off; set local enable_indexonlyscan = off; '
        'select format(%2\$L, count(*), :indexed, %3\$L::text) from only %1\$s having count(*) < :indexed * 0.99; rollback;',
      oid::regclass, 'has %s of the %s rows of its index in the table %s', to_json(oid::regclass)),
    oid::regclass, least(100, 20000.0 / relpages), (reltuples * least(1, 200.0 / relpages) * 0.9)::bigint)
  $TABLES and relpersistence = 'p' and relhasindex and relpages >= 8 and relallvisible > 0 and reltuples > 0"

# run_each ID goes on after an error, because the application may drop a table meanwhile. pg_dump reports all that matters.
run_each() { PGAPPNAME=$dump_name psql -XAtqw -d "$(uri_of "$1")" 2> /dev/null; }

# require_all_rows ID
require_all_rows() {
  samples=$(query_in "$1" "$SAMPLES")
  [ -n "$samples" ] || return 0
  watch_for_waiters "$1"
  lost=$(printf '%s\n' "$samples" | run_each "$1" | run_each "$1") || lost=''
  stop_watching "$1"
  [ -n "$lost" ] || return 0
  lost="The database $(name_of "$1") $(first_line "$lost"), so its files are damaged."
  if is_taken_as_it_is || may_replace; then warn "$lost The dump may lack rows."; return; fi
  fail "$lost The earlier backups stay. Restore one with --set-aside, or add --pod $GUARDIAN_POD to dump what is left."
}
