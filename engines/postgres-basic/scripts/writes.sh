#!/bin/sh
# Succeeds if the primary can begin a transaction that writes, and has the synchronous standbys that its commits wait for. That
# transaction changes no data. A standby asks the server from which it streams.
set -eu
. ./client.sh

. ./queries.sh

# Sets `obstacle` to the answer of the upstream server. It ends the script if that server runs and cannot be asked.
ask_upstream() {
  upstream=$(sql "$WAL_SENDER")
  [ -n "$upstream" ] || fail "the server is a standby, and streams from no primary. Check that the primary runs"
  [ "$upstream" != hidden ] || exit 0
  if ! obstacle=$(export PGPORT="${upstream#* }"; sql_on "${upstream% *}" "$OBSTACLE" 2>&1); then
    if is_refusal "$obstacle"; then exit 0; fi
    fail "the server is a standby, and its primary ${upstream% *} fails: $(first_line "${obstacle:-no answer}")"
  fi
  obstacle=$(last_line "$obstacle")
  [ "$obstacle" != standby ] || fail "the server is a standby, and so is ${upstream% *}, from which it streams"
}

# Warnings of the server come before the answer.
last_line() { printf '%s\n' "$1" | tail -n 1; }

if find_server; then
  free=$(df -Pk "$data_directory" | awk 'NR == 2 { print $4 }')
  [ "${free:-1024}" -ge 1024 ] || fail "there is no space left on the volume of $data_directory. Enlarge its PVC"
fi
obstacle=$(sql "$OBSTACLE" 2>&1) || fail "PostgreSQL cannot be asked: $(first_line "$obstacle")"
obstacle=$(last_line "$obstacle")
if [ "$obstacle" = standby ]; then ask_upstream; fi
case $obstacle in *read-only*)
  [ ! -e "${data_directory:-.}/pg_wal/pgsql_tmp_reserve/brake" ] || fail "the server is read-only, because its volume was full. Writes return when there is room";;
esac
[ "$obstacle" = none ] || fail "$obstacle"
