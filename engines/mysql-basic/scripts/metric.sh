#!/bin/sh
# Prints the metric that GUARDIAN_HOOK names.
set -eu
. ./client.sh

. ./replication.sh

case $GUARDIAN_HOOK in
*follows)
  read_replica_status
  if is_replicating; then echo 1; else echo 0; fi;;
*lag_seconds)
  read_replica_status
  lag=$(field Seconds_Behind_Source)
  # A replica that does not replicate does not know its lag.
  [ "$lag" = NULL ] || echo "${lag:-0}";;
*ratio)
  answer=$(sql "show global status like 'Threads_connected'; select @@max_connections")
  printf '%s\n' "$answer" | awk 'NR == 1 { used = $2 } NR == 2 { printf "%.3f\n", used / $1 }';;
esac
