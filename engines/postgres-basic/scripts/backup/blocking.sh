# shellcheck shell=sh disable=SC2154 # The other parts of a backup task set the variables.
# Ends a dump that blocks the application. A statement such as ALTER TABLE waits for the locks of pg_dump, and all further queries of its
# table wait behind it. DUMP_MAY_BLOCK has the seconds for which it may wait.

# A migration that retries with lock_timeout blocks as much as one statement does. So the session adds up the seconds in which any
# statement waits, and takes off those in which none does. The text of a statement can have values, so only its first words are named.
END_BLOCKING_DUMP="with blocked as (select waiting.query, relation, dump.pid
    from pg_locks join pg_stat_activity waiting using (pid), pg_stat_activity dump
    where locktype = 'relation' and not granted and dump.application_name = :'dump' and dump.pid = any (pg_blocking_pids(waiting.pid))
    order by waiting.query_start limit 1)
  select case when set_config('stateful_guardian.blocked', greatest(0, coalesce(current_setting('stateful_guardian.blocked', true)::int, 0)
      + case when exists (select from blocked) then 5 else -5 end)::text, false)::int >= :'patience'::int
    then (select format('%s has waited %s s for its lock on the table %s|%s', substring(query from '^\\s*([A-Za-z]+(?: +[A-Za-z]+)?)'),
      :'patience', to_json(relation::regclass), pg_terminate_backend(pid)) from blocked) end \\watch 5"

# watch_for_waiters ID starts a session that watches those with the name `dump_name`. Every user can read that name, so it must not have the dump's key.
watch_for_waiters() {
  dump_name=stateful-guardian-$(random_key)
  waiters=$(folder_for_notes)/$dump_name.waiters
  psql -XAtqw -d "$(uri_of "$1")" -v "patience=${DUMP_MAY_BLOCK:-60}" -v "dump=$dump_name" > "$waiters" 2> /dev/null <<SQL &
$END_BLOCKING_DUMP
SQL
  watcher=$!
}

# stop_watching ID fails if the dump was ended for a statement.
stop_watching() {
  kill "$watcher" 2> /dev/null || true
  wait "$watcher" 2> /dev/null || true
  waiter=$(sed -n 's/|t$//p' "$waiters")
  rm -f "$waiters"
  [ -z "$waiter" ] || fail_dump "$1" "it was ended, because $(first_line "$waiter"). Schedule the backup for another time, or set DUMP_MAY_BLOCK in tasks.dump.env to more seconds."
}
