# shellcheck shell=sh
# The calls of the client.
set -eu
# MariaDB's programs keep their temporary files in TMPDIR, and the root file system may be read-only.
export TMPDIR=/guardian

fail() {
  echo "$*" >&2
  exit 1
}

# sql STATEMENTS asks the server of this pod, which knows the container's user by its socket.
sql() {
  mariadb --skip-ssl-verify-server-cert --batch --skip-column-names --connect-timeout=3 --execute="$1"
}

# Prints all of Galera's status variables as of one moment, for `value`.
galera_status() {
  sql "show global status like 'wsrep\_%'"
}

# value NAME prints one line of $status without its name.
value() {
  # shellcheck disable=SC2154 # The scripts set it.
  printf '%s\n' "$status" | sed -n "s/^$1[[:space:]]//p"
}
