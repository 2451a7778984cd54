# shellcheck shell=sh disable=SC2154 # The other parts of a backup task set the variables.
# Ends a dump that blocks the application. A statement such as ALTER TABLE waits for the locks of pg_dump, and all further queries of its
# table wait behind it. DUMP_MAY_BLOCK is an interval of PostgreSQL.

# The text of a statement can have values, so only its first words are named.
END_BLOCKING_DUMP="select format('%s has waited %s for its lock on the table %s', substring(waiting.query from '^\\s*([A-Za-z]+(?: +[A-Za-z]+)?)'),
    :'patience', to_json(relation::regclass)), pg_terminate_backend(dump.pid)
  from pg_locks join pg_stat_activity waiting using (pid), pg_stat_activity dump
  where locktype = 'relation' and not granted and waiting.query_start < now() - :'patience'::interval
    and dump.application_name = :'dump' and dump.pid = any (pg_blocking_pids(waiting.pid)) \\watch 5"

# watch_for_waiters ID starts a session that watches the pg_dump with the name `dump_name`.
watch_for_waiters() {
  dump_name=stateful-guardian-$key waiters=/guardian/dump-$key.waiters
  psql -XAtqw -d "$(uri_of "$1")" -v "patience=${DUMP_MAY_BLOCK:-1 min}" -v "dump=$dump_name" > "$waiters" 2> /dev/null <<SQL &
$END_BLOCKING_DUMP
SQL
  watcher=$!
}

# Sets `waiter` to a clause about the statement for which the dump was ended, or to nothing.
stop_watching() {
  kill "$watcher" 2> /dev/null || true
  wait "$watcher" 2> /dev/null || true
  waiter=$(sed -n 's/|t$//p' "$waiters")
  rm -f "$waiters"
}
