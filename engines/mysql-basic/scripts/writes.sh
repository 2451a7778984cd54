#!/bin/sh
# Succeeds if nothing is known to prevent writes: the primary is not read-only and has free space, and no statement has waited 15 s for
# a commit or a global lock. A replica asks its source. It does not write, because each write would add to the binary log.
set -eu
. ./client.sh

. ./replication.sh

. ../../mysql/scripts/free-space.sh

OBSTACLE="select case
  when concat(@@read_only) not in ('0', 'OFF') then 'the server is read-only. Unless that is intended, run SET GLOBAL read_only = OFF in the primary'
  when exists (select 1 from information_schema.processlist where command in ('Query', 'Execute') and time >= 15 and (state like '%semi-sync ACK%'
    or state in ('Commit', 'waiting for handler commit', 'Waiting for commit lock', 'Waiting for global read lock', 'Waiting for backup lock')))
    then 'writes have waited 15 s for a commit or a global lock. Run SHOW PROCESSLIST in the primary to see what blocks them'
  else 'none' end"

directory=$(sql 'select @@datadir' 2>&1) || fail "the server cannot be asked: $(last_line "$directory")"
check_free_space "$(last_line "$directory")"
read_replica_status
if [ -z "$status" ]; then
  obstacle=$(sql "$OBSTACLE")
elif ! obstacle=$(on_source "$OBSTACLE" 2>&1); then
  # A source that refuses the login is running.
  if is_refusal "$obstacle" || [ "$(field Replica_IO_Running)" = Yes ]; then exit 0; fi
  fail "the server is a replica, and its source $(field Source_Host) does not answer: $(last_line "$obstacle")"
fi
[ "$(last_line "$obstacle")" = none ] || fail "$(last_line "$obstacle")"
