#!/bin/bash
# The commands of `guardian drill`, which runs them only in its own copy of the database. They do not log in, so the root znode has to be open to all.
set -euo pipefail
. ./client.sh
. ./session.sh
. ../../shared/mounts.sh
CREATE=1 GET_CHILDREN=8 SYNC=9 NODE_EXISTS=-110

# The clients' pod has no server. It finds the port in a mounted configuration, or in the image's variables.
find_service() {
  local file
  server_pid=''
  for file in $(mounted_files | grep '\.cfg$'); do read_properties "$file"; done
  if [[ ${ZOO_TLS_CLIENT_ENABLE:-} =~ true|yes ]]; then settings=([secureClientPort]=${ZOO_TLS_PORT_NUMBER:-3181}); fi
  choose_port
  host=$GUARDIAN_HOST port=${DRILL_PORT:-$port}
  if ! $uses_tls; then
    port=${DRILL_PORT:-${ZOO_PORT_NUMBER:-$port}}
  elif [ ! -r "$key_store" ]; then
    find_mounted_certificate
    key_store='' CLIENT_CERTIFICATE_FILE=${CLIENT_CERTIFICATE_FILE:-$mounted_certificate} CLIENT_KEY_FILE=${CLIENT_KEY_FILE:-$mounted_key}
  fi
}

start_session() { open_session || fail "$host opens no session on port $port"; }

# send_request OPERATION PATH LENGTH begins a request, of which LENGTH further bytes follow.
send_request() { printf %b "$(integers $((12 + ${#2} + $3)) 1 "$1" ${#2})$2" >&3; }

# Prints the body of a response. A znode may exist already, because the answer to an earlier request was lost.
receive_response() {
  local length
  { receive_int32 && length=$received && receive_bytes 12 && receive_int32; } || fail "ZooKeeper has closed the connection"
  ((received == 0 || received == NODE_EXISTS)) || fail "ZooKeeper answers with the error $received"
  head -c $((length - 16)) <&4
}

# create PATH SIZE creates a znode with random data, and with the ACL world:anyone.
create() {
  send_request $CREATE "$1" $((35 + $2))
  printf %b "$(integers "$2")" >&3
  if (($2 > 0)); then head -c "$2" /dev/urandom >&3; fi
  printf %b "$(integers 1 31 5)world$(integers 6)anyone$(integers 0)" >&3
  receive_response > /dev/null
}

list_numbers() {
  send_request $SYNC / 0
  receive_response > /dev/null
  send_request $GET_CHILDREN / 1
  printf '\0' >&3
  receive_response | tr -c 'a-z0-9-' '\n' | sed -n 's/^drill-//p'
}

case $GUARDIAN_HOOK in drill.write | drill.session) find_service;; *) require_status;; esac
case $GUARDIAN_HOOK in
drill.write) start_session; create "/drill-$GUARDIAN_NUMBER" 0; close_session;;
drill.session)
  start_session
  while read -r number; do create "/drill-$number" 0; echo "$number"; done;;
drill.list) start_session; list_numbers; close_session;;
drill.members) voters | grep . || echo standalone;;
drill.fill)
  patience=30 time=$(date +%s)
  start_session
  # A znode holds less than 1 MiB.
  for piece in $(seq "$GUARDIAN_MEGABYTES"); do create "/filler-$time-$piece" 1000000; done;;
esac
