# shellcheck shell=sh
follow_here() { psql -XAtq -v ON_ERROR_STOP=1 -c "alter system set primary_conninfo = '$(conninfo_for "$1")'" -c 'select pg_reload_conf()' > /dev/null; }

# Prints a statement that takes a lock until the end of the session. The number has no meaning.
lock_conninfo() { printf %s 'do $$ begin perform pg_advisory_lock(7305813046127559001); end $$'; }

# Prints the newest timeline of which this pod has a WAL segment.
own_timeline() {
  # shellcheck disable=SC2010 # The names are hexadecimal numbers.
  echo $((0x$(ls "$PGDATA/pg_wal" | grep -xE '[0-9A-F]{24}' | cut -c1-8 | sort | tail -n 1)))
}

# is_past_fork PRIMARY TIMELINE LSN succeeds if the primary has left that timeline before that position.
is_past_fork() {
  [ "$(sql_on "$1" "select count(*) from regexp_matches(
    pg_read_file('pg_wal/' || left(pg_walfile_name(pg_current_wal_lsn()), 8) || '.history', 0, 1000000, true), '^(\d+)\t(\S+)', 'gn') fork
    where fork[1]::int = $2 and fork[2]::pg_lsn < '$3'")" = 1 ]
}
