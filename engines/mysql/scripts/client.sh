# shellcheck shell=bash
# The password, the port and the calls of the client.
set -euo pipefail
shopt -s inherit_errexit

fail() {
  echo "$*" >&2
  exit 1
}

# Prints a variable of the official image, or the file that the same variable with the suffix _FILE names.
setting() {
  local file=$1_FILE
  if [ -z "${!1:-}" ] && [ -n "${!file:-}" ]; then cat "${!file}"; else printf %s "${!1:-}"; fi
}

MYSQL_PWD=${MYSQL_ROOT_PASSWORD:-$(setting MYSQL_ROOT_PASSWORD)}
[ -n "$MYSQL_PWD" ] || fail "The password of root is unknown. Set MYSQL_ROOT_PASSWORD or MYSQL_ROOT_PASSWORD_FILE in the container."
# Bash and mysqld keep their temporary files in TMPDIR, and the root file system may be read-only.
export MYSQL_PWD TMPDIR=/guardian
port=${MYSQL_TCP_PORT:-3306}

# client HOST [OPTION...] runs the statements on its standard input, so that no password is on a command line.
client() {
  mysql --user=root --host="$1" --port="$port" --connect-timeout=3 --batch --skip-column-names "${@:2}"
}

# sql STATEMENTS [HOST] asks the server of this pod, or another one.
sql() {
  printf '%s\n' "$1" | client "${2:-127.0.0.1}"
}
