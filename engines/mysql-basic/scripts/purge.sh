#!/bin/sh
# The task purge-binary-logs. It removes all binary logs but the newest, except those that a connected replica still reads.
set -eu
. ./client.sh

. ../../shared/disk.sh

# Succeeds if a process has this file open. In a container, not even root sees the files of another user's process.
is_open() {
  # shellcheck disable=SC2016 # The inner shell expands it.
  set -- sh -c 'for descriptor in /proc/[0-9]*/fd/*; do [ ! "$descriptor" -ef "$0" ] || exit 0; done; exit 1' "$1"
  if [ "$(id -u)" = 0 ] && command -v gosu > /dev/null; then set -- gosu "$(stat -c %u:%g "$index")" "$@"; fi
  "$@"
}

warn_of_unseen_replicas() {
  is_open "${base%/*}/$newest" || [ "$(sql "select count(*) from information_schema.processlist where command like 'Binlog Dump%'")" = 0 ] ||
    echo 'Warning: It is unknown which logs the connected replicas still read. One that is far behind may need the task copy-source.' >&2
}

# On a full volume, PURGE waits for a write that waits for room. So the oldest logs are deleted by hand first, which PURGE tolerates.
make_room() {
  while IFS='' read -r log; do
    measure_volume "${base%/*}" || fail "The free space in ${base%/*} cannot be measured."
    [ "$free_mib" -lt 32 ] || break
    log=${base%/*}/${log##*/}
    if [ "${log##*/}" = "$newest" ] || is_open "$log"; then break; fi
    rm -f "$log"
  done < "$index"
}

base=$(sql 'select @@log_bin_basename') || fail "The server cannot be asked. $LOGIN_ADVICE"
[ "$base" != NULL ] || fail "The server in $GUARDIAN_POD writes no binary log."
index=$(sql 'select @@log_bin_index')
newest=$(tail -n 1 "$index")
newest=${newest##*/}
warn_of_unseen_replicas
make_room
# The server repeats a write that has found no room only once a minute, so this can take that long.
sql 'flush local binary logs'
newest=$(tail -n 1 "$index")
newest=$(printf %s "${newest##*/}" | sed "s/['\\\\]/&&/g")
# MariaDB keeps the last log until InnoDB has flushed its transactions.
for pause in 1 2 0; do
  sql "purge binary logs to '$newest'"
  [ "$(grep -c . "$index")" -gt 1 ] || break
  sleep $pause
done
measure_volume "${base%/*}" || fail "The free space in ${base%/*} cannot be measured."
[ "$free_mib" -gt 0 ] || fail "The volume of $GUARDIAN_POD is still full. Its binary logs are not the cause, or a replica still reads them."
echo "The volume of $GUARDIAN_POD has $free_mib MiB free. Binary logs left: $(grep -c . "$index")."
