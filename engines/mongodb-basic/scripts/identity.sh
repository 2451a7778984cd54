#!/bin/bash
# Prints the UUID of the collection admin.system.version. The first start creates it, an initial sync copies it, and a load leaves it alone.
set -eu
. ./client.sh
. ./documents.sh

# The UUID cannot change while a server that has its data runs, so one login is enough.
NOTE=/guardian/identity

if ! find_server || ! send_hello "$host" "$port" || ! has_its_data; then exit 0; fi
run=$(name_server_run)
if ! { read -r noted uuid < $NOTE; } 2> /dev/null || [ "$noted" != "$run" ]; then
  if ! command -v mongodump > /dev/null || ! read_as_hooks --collection=system.version --archive; then exit 0; fi
  # The archive describes the collection in JSON.
  pattern='"uuid":"([0-9a-f]{32})"'
  [[ $(printf '%b' "${response// /\\x}" | tr -d '\0') =~ $pattern ]] || exit 0
  uuid=${BASH_REMATCH[1]}
  { echo "$run $uuid" > $NOTE; } 2> /dev/null || true
fi
echo "$uuid"
