# shellcheck shell=bash disable=SC2154 # The files of inspect.sh share their variables.
IDENTITY_NOTE=${GUARDIAN_DIR:-/guardian}/identity

# Prints the UUID of the collection admin.system.version. The first start creates it, an initial sync copies it, and a load leaves it alone.
# It cannot change while a server that has its data runs, so one login is enough.
print_identity() {
  local run noted uuid pattern='"uuid":"([0-9a-f]{32})"'
  if ! find_server || ! send_hello "$host" "$port" || ! has_its_data; then return 0; fi
  run=$(name_server_run)
  if ! { read -r noted uuid < "$IDENTITY_NOTE"; } 2> /dev/null || [ "$noted" != "$run" ]; then
    if ! command -v mongodump > /dev/null || ! read_as_hooks --collection=system.version --archive; then return 0; fi
    # The archive describes the collection in JSON.
    [[ $(printf '%b' "${response// /\\x}" | tr -d '\0') =~ $pattern ]] || return 0
    uuid=${BASH_REMATCH[1]}
    { echo "$run $uuid" > "$IDENTITY_NOTE"; } 2> /dev/null || true
  fi
  echo "$uuid"
}
