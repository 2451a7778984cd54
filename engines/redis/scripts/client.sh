# shellcheck shell=sh
cli() { redis-cli -e "$@"; }
# cli_on POD COMMAND... asks a pod by its name or its DNS name.
cli_on() {
  case $1 in "$GUARDIAN_POD") host=127.0.0.1;; *.*) host=$1;; *) host=$1.$GUARDIAN_SERVICE;; esac
  shift
  timeout 3 redis-cli -e -h "$host" "$@"
}
# field NAME INFO prints one value of the output of INFO.
field() { echo "$2" | tr -d '\r' | sed -n "s/^$1://p"; }
# A server that has just started is a master, too. One that has received data before was a replica, and has been promoted.
is_promoted() { [ "$(field role "$1")" = master ] && [ "$(field total_net_repl_input_bytes "$1")" != 0 ]; }
fail() { echo "$1" >&2; exit 1; }
