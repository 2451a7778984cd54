#!/bin/sh
# Ends when this server is a primary, or a replica that has applied what its source had. It changes nothing.
# If a replica does not replicate for two minutes, it fails, so that the history has the reason, and the guardian runs it again.
set -eu
. ./client.sh

. ./server.sh

. ./replication.sh

# Prints a position in the binary log as one number. The arguments are the name of the file and the offset.
log_position() {
  # The shell would read leading zeros as octal.
  number=$(printf '%s\n' "${1##*.}" | sed 's/^0*//')
  echo $((${number:-0} << 36 | ${2:-0}))
}

# Prints the end of the source's binary log. If the source does not accept this login, the end of what has arrived has to do.
source_position() {
  if answer=$(on_source 'show binary log status' 2> /dev/null || on_source 'show master status' 2> /dev/null) && [ -n "$answer" ]; then
    log_position "$(printf '%s\n' "$answer" | cut -f1)" "$(printf '%s\n' "$answer" | cut -f2)"
  else
    received_position
  fi
}

received_position() { log_position "$(field Source_Log_File)" "$(field Read_Source_Log_Pos)"; }

# A replica that delays its transactions on purpose only has to receive them. So does one that has applied all that it has received:
# its applied position may stay behind the last events, which are no transactions.
own_position() {
  case $(field SQL_Delay)/$(field Seconds_Behind_Source)/$(field Replica_SQL_Running_State) in
  [1-9]* | */0/*"has read all relay log"*) received_position;;
  *) log_position "$(field Relay_Source_Log_File)" "$(field Exec_Source_Log_Pos)";;
  esac
}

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
    [ -n "$goal" ] || goal=$(source_position)
    if [ "$(own_position)" -ge "$goal" ]; then echo "This replica has caught up with $(field Source_Host)."; exit 0; fi
    since=$now
  else
    goal='' problem="This replica does not replicate from $(field Source_Host). $(replication_error)"
  fi
  [ $((now - ${since:=$now})) -lt 120 ] || fail "$problem"
  sleep 1
done
