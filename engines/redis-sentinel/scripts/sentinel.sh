# shellcheck shell=sh disable=SC2154 # client.sh sets the variables.
# Finds out how to reach Sentinel, and what it knows. It needs client.sh.

# Prints the port, and then one line for each password that Sentinel may have.
print_sentinel_settings() {
  # shellcheck disable=SC2086 # It is a list.
  awk '
    function add(password) { if (password != "" && !seen[password]++) passwords = passwords password "\n" }
    function first_line(file,  line) { if (file != "") { getline line < file; close(file) } return line }
    BEGIN {
      add(first_line(ENVIRON["HOOK_SENTINEL_PASSWORD_FILE"]))
      for (name in ENVIRON) {
        if (name ~ "SENTINEL_?(PASSWORD|AUTH)$") add(ENVIRON[name])
        if (name ~ "SENTINEL_PASSWORD_FILE$") add(first_line(ENVIRON[name]))
        if (name ~ "SENTINEL_(TLS_)?PORT(_NUMBER)?$" && ENVIRON[name] ~ "^[0-9]+$") port = ENVIRON[name]
      }
    }
    ($1 == "port" || $1 == "tls-port") && $2 != 0 && port == "" { port = $2 }
    $1 == "requirepass" { sub(/^[ \t]*[^ \t]+[ \t]+/, ""); gsub(/^["\047]|["\047]?[ \t]*$/, ""); add($0) }
    END { add(ENVIRON["REDISCLI_AUTH"]); printf "%s\n%s", port != "" ? port : 26379, passwords }' $sentinel_files /dev/null 2> /dev/null
}

# sentinel ARGUMENT... runs a subcommand of SENTINEL.
sentinel() (
  if [ -n "$sentinel_password" ]; then export REDISCLI_AUTH="$sentinel_password"; else unset REDISCLI_AUTH; fi
  # shellcheck disable=SC2086 # It has options.
  timeout 2 $sentinel_cli -e sentinel "$@"
)

# find_sentinel HOST... chooses the first Sentinel that lists its primaries, and leaves the list or the error in `masters`.
find_sentinel() {
  _found=$(print_sentinel_settings)$NEWLINE
  sentinel_port=${HOOK_SENTINEL_PORT:-${_found%%"$NEWLINE"*}}
  case $REDIS_CLI in *--tls*) _transports="tls plain";; *) _transports=plain;; esac
  for _host; do
    for _transport in $_transports; do
      sentinel_cli="$client_program -h $_host -p $sentinel_port" _passwords=${_found#*"$NEWLINE"}
      [ "$_transport" = plain ] || sentinel_cli="$sentinel_cli $tls_options"
      while :; do
        sentinel_password=${_passwords%%"$NEWLINE"*}
        masters=$(sentinel masters 2>&1) || true
        case $masters in name"$NEWLINE"*) return 0;; *AUTH*) ;; *) break;; esac
        [ -n "$_passwords" ] || return 1
        _passwords=${_passwords#*"$NEWLINE"}
      done
    done
  done
  return 1
}

find_own_sentinel() { find_sentinel "${HOOK_SENTINEL_HOST:-127.0.0.1}"; }

# records REPLY FIELD... prints one line for each server in a reply of Sentinel, with these fields. An empty one becomes `-`.
records() {
  _reply=$1
  shift
  echo "$_reply" | awk -v fields="$*" '
    function flush(  n, line) { for (n = 1; n <= count; n++) line = line (n > 1 ? " " : "") (value[names[n]] != "" ? value[names[n]] : "-"); print line }
    BEGIN { count = split(fields, names, " ") }
    NR % 2 { key = $0; if (key == "name" && NR > 1) { flush(); split("", value) } next }
    { value[key] = $0 }
    END { if (NR > 1) flush() }'
}

# read_group INFO sets `group`, `group_run_id` and `group_flags` from `masters`. Sentinel may watch further primaries, so this is
# the one that the server is or replicates, and otherwise the first. Servers are compared by run id, because charts announce names,
# addresses of pods or addresses of Services.
read_group() {
  run_id=$(field run_id "$1")
  # shellcheck disable=SC2046 # The line has three words.
  set -- $(records "$masters" name runid flags ip | awk -v id="$run_id" -v source="$(field master_host "$1")" '
    NR == 1 || $2 == id || $4 == source { line = $1 " " $2 " " $3 } END { print line }')
  # shellcheck disable=SC2034 # The including scripts read them.
  group=$1 group_run_id=$2 group_flags=$3
}

# Prints the run id, host, port and priority of each replica that Sentinel reaches. It would promote no other.
reachable_replicas() {
  records "$(sentinel replicas "$group")" runid ip port slave-priority flags last-ok-ping-reply |
    awk '$5 !~ "_down|disconnected" && $6 <= 5000 { print $1, $2, $3, $4 }'
}

why_no_sentinel() {
  case $masters in
  *AUTH*) echo "Sentinel accepts no password that this container has. Mount it, and set with.sentinelPasswordFile";;
  "") echo "Sentinel on port $sentinel_port is silent, or watches no primary. Check the log of its container";;
  *) echo "Sentinel does not answer on port $sentinel_port (${masters%%"$NEWLINE"*}). If it runs elsewhere, set with.sentinelHost and with.sentinelPort";;
  esac
}
