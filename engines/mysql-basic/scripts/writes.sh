#!/bin/sh
# Succeeds if nothing is known to prevent writes: the primary is not read-only and has free space, and no statement has waited 15 s for
# a commit or a global lock. A replica asks its source. It does not write, because each write would add to the binary log.
set -eu
. ./client.sh

. ./replication.sh

. ../../mysql/scripts/free-space.sh

. ./obstacle.sh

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
