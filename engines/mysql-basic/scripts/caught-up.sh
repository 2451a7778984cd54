#!/bin/sh
# Ends when this server is a primary, or a replica that has applied what its source had. It changes nothing.
# If a replica does not replicate for two minutes, it fails, so that the history has the reason, and the guardian runs it again.
set -eu
. ./client.sh

. ./server.sh

. ./replication.sh

. ./positions.sh

is_group_member() {
  [ "$(sql "select member_state from performance_schema.replication_group_members where member_id = @@server_uuid" 2> /dev/null)" = ONLINE ]
}

# Ends the script unless this server is still to get a source, as from a sidecar.
check_server_without_source() {
  if [ "$GUARDIAN_REPLICAS" = 1 ] || ! is_read_only || is_group_member; then echo "This server accepts connections, and has no source."; exit 0; fi
  problem="This server is read-only, and has no source. If it is the primary, turn off read_only."
}

goal='' since=''
while wait_for_server; do
  read_replica_status
  now=$(date +%s)
  if [ -z "$status" ]; then
    check_server_without_source
  elif is_replicating; then
    [ -n "$goal" ] || goal=$(source_position || received_position)
    if [ "$(own_position)" -ge "$goal" ]; then echo "This replica has caught up with $(field Source_Host)."; exit 0; fi
    since=$now
  else
    goal='' problem="This replica does not replicate from $(field Source_Host). $(replication_error)"
  fi
  [ $((now - ${since:=$now})) -lt 120 ] || fail "$problem"
  sleep 1
done
