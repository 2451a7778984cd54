# shellcheck shell=sh disable=SC2034,SC2154 # The files of a backup task share their variables.
# Functions that tell what a server contains. They change nothing. CLIENT is `cli` for the real server, or `converter`.

# This set exists while a load is incomplete, and has `all` or the number of the database. Unlike the file $INCOMPLETE, it reaches the
# replicas, and outlasts the pod.
INCOMPLETE_KEY=stateful-guardian:load-is-incomplete
# After a load, this file has the server's run_id, the keys in the dump, and the count of expirations at which all of them are gone.
LOAD_RECORD=${GUARDIAN_DIR:-/guardian}/redis-last-load

# setting NAME prints a setting, and fails if CONFIG is renamed or forbidden.
setting() { _reply=$(cli config get "$1" 2> /dev/null) && printf '%s\n' "$_reply" | sed -n 2p; }

# optional CLIENT COMMAND... prints the reply, or nothing if the server has no such command. Every other error is a failure.
optional() {
  if _reply=$("$@" 2>&1); then printf '%s\n' "$_reply"; return; fi
  case $_reply in *"unknown command"*) ;; *) echo "The command $2 has failed: $_reply" >&2; return 1;; esac
}

# Succeeds if the server writes snapshots by itself, which is the default.
has_save_points() {
  if _points=$(setting save); then [ -n "$_points" ]; return; fi
  # shellcheck disable=SC2086 # It is a list.
  ! grep -Eqs "^ *save +(\"\"|'')" $config_files /dev/null
}

# The full policies name the primary in the hash `guardian`. An application may have a key of that name, or further fields in it.
OWN_FIELDS='primary epoch beat replid offset'

# count_fields CLIENT FIELD... prints how many of these fields that hash has.
count_fields() { _client=$1; shift; "$_client" hmget guardian "$@" 2> /dev/null | grep -c . || true; }
has_own_fields() { [ "$(count_fields "$1" primary epoch)" = 2 ] || [ "$(count_fields "$1" beat replid offset)" = 3 ]; }
# shellcheck disable=SC2086 # It is a list.
has_only_own_fields() { has_own_fields "$1" && [ "$("$1" hlen guardian)" -le "$(count_fields "$1" $OWN_FIELDS)" ]; }

# count_keys [NUMBER] reads `info` again, and sets `keys` to the number of the application's keys in one database or in all.
count_keys() {
  _own=0
  if [ "${1:-0}" = 0 ]; then
    _own=$(cli exists "$INCOMPLETE_KEY")
    if has_only_own_fields cli; then _own=$((_own + 1)); fi
  fi
  info=$(cli info)
  keys=$(echo "$info" | awk -F '[:=,]' -v only="${1:-}" -v own="$_own" '
    /^db[0-9]+:/ && (only == "" || $1 == "db" only) { sum += $3 }
    END { printf "%.0f", (sum > own ? sum - own : 0) }')
}

# list_databases CLIENT prints the numbers of the databases that have keys.
list_databases() { _reply=$("$1" info keyspace) && echo "$_reply" | sed -n 's/^db\([0-9]*\):.*/\1/p'; }

# list_functions CLIENT prints a line `LIBRARY FUNCTION` for each function. These names have only letters, digits and underscores.
list_functions() {
  _reply=$(optional "$1" -2 --json function list) || return
  printf '%s\n' "$_reply" | tr '[' '\n' | awk -F '"' '$2 == "library_name" { library = $4 } $2 == "name" && $6 == "description" { print library, $4 }'
}

list_indexes() { optional "$1" ft._list; }

require_no_failed_load() {
  _found=$(cli exists "$INCOMPLETE_KEY")
  [ "$_found" = 0 ] || fail "The database is incomplete, because the task load has failed or is still running. The key $INCOMPLETE_KEY records that."
}

# Prints how many keys and hash fields have expired since the server's start, according to `info`.
count_expirations() { echo "$info" | awk -F : '/^expired_(keys|subkeys|fields):/ { sum += $2 } END { printf "%.0f", sum }'; }

# Succeeds if the last load had keys, and each of them has expired. Sets `keys_in_dump`.
have_loaded_keys_expired() {
  [ -e "$LOAD_RECORD" ] && read -r _run keys_in_dump _expirations < "$LOAD_RECORD" &&
    [ "$_run" = "$(field run_id "$info")" ] && [ "$keys_in_dump" -gt 0 ] && [ "$(count_expirations)" -ge "$_expirations" ]
}

free_kilobytes() { df -Pk "$DATA_FOLDER" | awk 'END { print $4 }'; }

# save_in_background sets `obstacle` if it fails. SAVE would block the server, which could then lose the role of the primary.
save_in_background() {
  until began=$(date +%s) && obstacle=$(cli bgsave 2>&1); do
    case $obstacle in *"in progress"* | *"child process"*) sleep 0.5;; *) return 1;; esac
  done
  while state=$(cli info persistence) && [ "$(field rdb_bgsave_in_progress "$state")" = 1 ]; do sleep 0.2; done
  obstacle='see the log of the server'
  [ "$(field rdb_last_bgsave_status "$state")" = ok ] && [ "$(field rdb_last_save_time "$state")" -ge "$began" ]
}

# Waits for the server, and sets `info`, `product` and `version`. It refuses a server that the backup tasks do not support.
require_supported_server() {
  wait_for_server < /dev/null
  if ! info=$(cli info 2>&1); then
    [ "$GUARDIAN_HOOK" != tasks.load ] || refuse_unknown "INFO has failed ($info)"
    fail "Redis does not answer INFO: $info"
  fi
  product=Valkey version=$(field valkey_version "$info")
  [ -n "$version" ] || product=Redis version=$(field redis_version "$info")
  [ "$(field cluster_enabled "$info")" != 1 ] || fail "$GUARDIAN_POD has only one shard of a Redis Cluster. Back that up with guardian snapshot."
  case $version in [1-6].*) fail "This task needs Redis 7 or newer. Back older versions up with guardian snapshot.";; esac
}
