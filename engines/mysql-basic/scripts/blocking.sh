# shellcheck shell=sh disable=SC2016,SC2154 # The files of a backup task share their variables.
# Ends a dump that blocks the application. A statement such as ALTER TABLE waits for the lock on the table that mysqldump reads, and all
# further queries of that table wait behind it. DUMP_MAY_BLOCK has the seconds for which it may wait.

# MariaDB records no holders of locks by default, so the text of the waiting statement has to name the table. That text can have values,
# so only its first words are printed. A replica's own threads only make it lag.
WAITING_STATEMENT="select concat(substring_index(trim(replace(waiting.info, char(10), ' ')), ' ', 2), ' has waited for its lock on the table ', dump.name)
  from (select substring_index(substring_index(info, ' FROM \`', -1), '\`', 1) as name from information_schema.processlist
    where info like 'SELECT /*!40001 SQL\\_NO\\_CACHE */%' and user = substring_index(user(), '@', 1) and host = 'localhost') dump
  join information_schema.processlist waiting on instr(waiting.info, dump.name)
  where waiting.state like 'Waiting for table%' and waiting.time >= 2 and waiting.user <> 'system user' and waiting.info not like 'SELECT /*!40001 SQL\\_NO\\_CACHE */%'
  order by waiting.time desc limit 1"

# end_when_blocking PID FILE ends that process once statements have waited behind the dump for too long, and writes the reason to the file.
# A migration that retries blocks as much as one statement does, so the seconds are added up, less those in which none waits.
end_when_blocking() {
  trap 'kill -9 $! || true; wait; exit 0' TERM
  waited=0 waiting=''
  while [ -z "$waiting" ] || [ "$waited" -lt "${DUMP_MAY_BLOCK:-60}" ]; do
    sleep 5 &
    wait $!
    # The queries that wait can use up all connections. The last answer then stays true.
    if answer=$(query "$WAITING_STATEMENT"); then waiting=$answer; fi
    if [ -n "$waiting" ]; then waited=$((waited + 5)); else waited=$((waited > 5 ? waited - 5 : 0)); fi
  done
  lines "$waiting" > "$2"
  kill "$1"
}

# unless_blocking PROGRAM [OPTION...] runs mysqldump against the server of this pod.
unless_blocking() {
  waiter_file=$(folder_for_notes)/dump-$$.waiter
  # shellcheck disable=SC2034 # on_socket reads it.
  (launcher='exec' && on_socket "$@") &
  dumper=$!
  end_when_blocking $dumper "$waiter_file" > /dev/null 2>&1 3>&- 4>&- 5>&- &
  watcher=$!
  dumper_status=0
  wait $dumper 2> /dev/null || dumper_status=$?
  kill $watcher 2> /dev/null || true
  wait $watcher 2> /dev/null || true
  [ -e "$waiter_file" ] || return $dumper_status
  read -r waiter < "$waiter_file"
  rm -f "$waiter_file"
  fail "The dump was ended, because $waiter for ${DUMP_MAY_BLOCK:-60} s. Schedule the backup for another time, or set DUMP_MAY_BLOCK in tasks.dump.env to more seconds."
}
