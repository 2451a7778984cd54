#!/bin/sh
# The hooks have no account in which they could publish. So this checks that JetStream runs, has a leader and has room.
set -eu
. ./client.sh
read_state
monitor 'healthz?js-enabled-only=true' > /dev/null || fail "JetStream has stopped in this server. Check the free space of its volume, and its log"
[ -n "$leader" ] || fail "JetStream has no leader, because this server does not reach a majority of the servers"
used=$(value storage "$varz") limit=$(value max_storage "$varz")
[ "${limit:-0}" -le 0 ] || [ "${used:-0}" -lt "$limit" ] || fail "JetStream has used all of max_file_store. Raise it, or limit the streams"
