# shellcheck shell=sh
# Finds the server of this container. Without PGDATA, it uses the fact that each process of PostgreSQL works in the data directory.
find_server() {
  # read_lock_file DIRECTORY has the client use the socket and the port of the server that runs in this data directory.
  read_lock_file() {
    [ -r "$1/postmaster.pid" ] || return 1
    { read -r _ && read -r directory && read -r _ && read -r port && read -r socket; } < "$1/postmaster.pid" || return 1
    # shellcheck disable=SC2034 # Not every script uses it.
    data_directory=$directory
    export PGHOST="${socket:-127.0.0.1}" PGPORT="$port"
    unset PGHOSTADDR
  }

  if [ -n "${PGDATA:-}" ] && read_lock_file "$PGDATA"; then return; fi
  for process in /proc/[0-9]*; do
    if read_lock_file "$process/cwd"; then return; fi
  done
  return 1
}
