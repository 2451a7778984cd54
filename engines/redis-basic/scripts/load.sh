# shellcheck shell=sh disable=SC2154 # The files of a backup task share their variables.
# The task load. It sends ordinary commands, so the server stays the primary, and its replicas and its append-only file get the data.
# It uses neither FLUSHALL nor FLUSHDB, which charts disable, and which would delete the key `guardian`.
. ./converter.sh

. ./memory.sh

. ./search.sh

# give_up REASON ends the load, before or after its first change.
give_up() { if $has_begun; then fail_load "$1"; else fail "The dump cannot be loaded: $1. Nothing was changed."; fi; }

# Sets `only` to the number of the one database that is restored, or to nothing.
choose_database() {
  only=${GUARDIAN_DATABASE:-}
  case $only in *[!0-9]* | 0?*) give_up "the databases of $product have numbers such as 0, and none is called $only";; esac
}

# Search indexes exist only in database 0.
includes_database_0() { [ "${only:-0}" = 0 ]; }

require_empty() {
  count_keys "$only"
  case $info in *"# Keyspace"*) ;; *) refuse_unknown "INFO does not list the databases";; esac
  may_replace || [ "$keys" = 0 ] || refuse_data "$keys keys${only:+ in database $only}"
}

# Redis checks SETRANGE like every write, but an empty value creates no key.
require_writable() {
  [ "$(field role "$info")" = master ] || fail "$GUARDIAN_POD is a replica. Load the dump in the primary."
  reply=$(cli setrange stateful-guardian:write-check 0 '' 2>&1) || case $reply in
    *OOM*) may_replace || give_up "the server has reached its maxmemory";;
    *) give_up "the server refuses writes ($reply)";;
  esac
}

# The folder is on the volume, because it gets as large as the data. A load that was killed has left its folder behind.
create_work_folder() {
  find_data_folder
  for work in "$DATA_FOLDER"/guardian-load.*; do [ -d "/proc/${work##*.}" ] || rm -rf "$work"; done
  work=$DATA_FOLDER/guardian-load.$$ converter_socket=${GUARDIAN_DIR:-/guardian}/converter.$$.sock converter_pid=''
  trap 'stop_converter; rm -rf "$work" "$converter_socket"' EXIT
  trap 'exit 143' TERM
  rm -rf "$work"
  mkdir -m 700 "$work" || give_up "$DATA_FOLDER is not writable"
}

# Removes the guardian's own keys from the converter, and sets `keys_in_dump`, which includes the keys that have expired since the dump.
leave_out_own_keys() {
  state=$(converter info persistence)
  # Only the log of Valkey counts the hashes whose fields have all expired.
  expired_hashes=$(sed -n 's/.*all fields expired hashes: \([0-9]*\).*/\1/p' "$work/log")
  keys_in_dump=$(($(field rdb_last_load_keys_loaded "$state") + $(field rdb_last_load_keys_expired "$state") + ${expired_hashes:-0}))
  if has_only_own_fields converter; then keys_in_dump=$((keys_in_dump - 1)); fi
  # shellcheck disable=SC2086 # It is a list.
  if has_own_fields converter; then converter hdel guardian $OWN_FIELDS > /dev/null; fi
  if [ "$(converter del "$INCOMPLETE_KEY")" = 1 ]; then
    keys_in_dump=$((keys_in_dump - 1))
    warn "The dump was made of a database whose load was incomplete."
  fi
  includes_database_0 && has_own_fields cli || return 0
  # shellcheck disable=SC2086 # It is a list.
  case $(converter type guardian)/$(count_fields converter $OWN_FIELDS) in
    none/* | hash/0) ;;
    *) give_up "it has an application's key with the name guardian, in which this server's policy names the primary";;
  esac
}

# Sets `numbers` to the databases that are restored.
find_databases() {
  numbers=$(list_databases converter)
  if [ -n "$only" ]; then
    if ! echo "$numbers" | grep -qx "$only"; then
      others=$(printf %s "$numbers" | tr '\n' ' ')
      give_up "it has no keys in database $only, or they have expired. Its databases with keys are: ${others:-none}"
    fi
    keys_in_dump=$(converter -n "$only" dbsize)
  fi
  for number in ${only:-$numbers}; do
    [ "$number" = 0 ] || reply=$(cli select "$number" 2>&1) || give_up "this server has no database $number. Raise its setting databases ($reply)"
  done
}

# Functions belong to no database, so a load of one database leaves them alone.
export_functions() {
  functions=''
  [ -n "$only" ] || functions=$(list_functions converter)
  if [ -n "$functions" ]; then
    reply=$(cli function list 2>&1) || give_up "it has functions, and this server does not allow the command FUNCTION ($reply)"
    converter -D '' function dump > "$work/functions"
  fi
  converter function flush > /dev/null
}

convert_dump() {
  start_converter
  leave_out_own_keys
  find_databases
  export_indexes
  rm "$work/dump.rdb"
  export_functions
  for number in $numbers; do [ "$number" = "${only:-$number}" ] || converter -n "$number" flushdb > /dev/null; done
  numbers=${only:-$numbers}
  find_size_limits
  survey_keys
  require_room_below_maxmemory
  export_small_keys
  export_large_keys
  compare_indexes
  stop_converter
}

# Sends the commands on standard input to the server, and sets `obstacle` if one fails. The arguments are options of the client.
send() {
  cli "$@" --pipe --pipe-timeout 0 > "$work/log" 2>&1 && return
  obstacle=$(grep -Ev '^(All data transferred|Last reply received)' "$work/log" | head -n 1)
  case $obstacle in
    BUSYKEY*) obstacle="a client has written one of its keys meanwhile, and that value was kept";;
    OOM*) obstacle="it does not fit into maxmemory";;
  esac
  return 1
}

# list_keys NUMBER prints the keys of a database in quotes, as the server reads them in a line of text.
list_keys() { cli -n "$1" --no-raw --scan; }

delete_keys() {
  for number in ${only:-$(list_databases cli)}; do
    list_keys "$number" > "$work/old-keys" 2> "$work/log" || fail_load "the keys of database $number cannot be listed: $(why_not_written)"
    own=''
    if [ "$number" = 0 ] && has_own_fields cli; then
      own='"guardian"'
      cli --no-raw hkeys guardian | sed 's/^[^"]*//' | grep -Evx "\"($(echo "$OWN_FIELDS" | tr ' ' '|'))\"" | sed 's/^/hdel guardian /' | send_or_fail 0
    fi
    # The server reads only lines of up to 64 KiB, so the client has to translate longer ones.
    : > "$work/long-keys"
    awk -v own="$own" -v mark="\"$INCOMPLETE_KEY\"" -v long="$work/long-keys" '
      $0 == own || $0 == mark || $0 == "" { next }
      length($0) > 60000 { print "unlink", $0 > long; next }
      { print "unlink", $0 }' "$work/old-keys" | send_or_fail "$number"
    cli -n "$number" < "$work/long-keys" > /dev/null
    rm "$work/old-keys"
  done
}

send_or_fail() { send -n "$1" || fail_load "in database $1, $obstacle"; }

mark_as_incomplete() { cli sadd "$INCOMPLETE_KEY" "${only:-all}" > /dev/null; }

# Without GUARDIAN_REPLACE, no key is ever deleted.
begin_changes() {
  ! $has_begun || return 0
  # The conversion has taken time, in which an application may have started.
  require_empty
  require_writable
  old_functions='' old_indexes=''
  [ -n "$only" ] || old_functions=$(list_functions cli) || refuse_unknown "its functions cannot be listed"
  ! includes_database_0 || old_indexes=$(list_indexes cli) || refuse_unknown "its search indexes cannot be listed"
  if may_replace; then
    reply=$(cli scan 0 2>&1 && cli unlink stateful-guardian:write-check 2>&1) ||
      give_up "replacing the data needs the commands SCAN and UNLINK (${reply##*"$NEWLINE"})"
  fi
  # A client that fetches a dump has the port 0.
  replicas=$(echo "$info" | grep -c '^slave[0-9]*:.*,port=[1-9]') || true
  begin_load
  has_begun=true
  rm -f "$LOAD_RECORD"
  if may_replace; then
    # A server at its maxmemory accepts the mark only when its keys are gone.
    mark_as_incomplete 2> /dev/null || true
    drop_indexes "$old_indexes"
    old_indexes=''
    delete_keys
  fi
  mark_as_incomplete
}

# A library of the installation gives way if the dump has its name, or that of one of its functions.
load_functions() {
  printf '%s\n' "$functions" -- "$old_functions" | awk -v all="${GUARDIAN_REPLACE:-}" '
    $0 == "--" { is_old = 1 }
    NF != 2 { next }
    !is_old { libraries[$1]; names[tolower($2)]; next }
    (all == "true" || $1 in libraries || tolower($2) in names) && !seen[$1]++ { print "function delete", $1 }' | send_or_fail 0
  [ -z "$functions" ] || reply=$(cli -x function restore < "$work/functions" 2>&1) || fail_load "its functions were rejected ($reply)"
}

# Waiting for the replicas after each batch keeps their output buffers small. The server would otherwise disconnect them.
load_keys() {
  state=$(cli info stats replication) batch=0 can_wait=true
  evicted_before=$(field evicted_keys "$state")
  cli wait 0 1 > /dev/null 2>&1 || can_wait=false
  while [ $((batch += 1)) -le "$batches" ]; do
    online=$(echo "$state" | grep -c '^slave[0-9]*:.*state=online.*lag=[0-2][^0-9]') || true
    {
      read -r number && read -r _
      { cat; if $can_wait; then printf 'wait %s 5000\r\n' "$online"; fi; } | send_or_fail "$number"
    } < "$work/keys.$batch"
    rm "$work/keys.$batch"
    state=$(cli info stats replication)
    check_evictions "$state"
  done
  send < "$work/large-keys" || fail_load "$obstacle"
  rm "$work/large-keys"
  check_evictions "$(cli info stats)"
  [ "$evicted" = 0 ] || warn "The server has reached its maxmemory during the load, and has evicted $evicted of $keys_in_dump keys."
}

# Waits for as many replicas as were connected before the load, as long as one of them is being sent a full copy, and else for a minute.
wait_for_replicas() {
  goal=$(field master_repl_offset "$(cli info replication)") tries=0
  while state=$(cli info replication); do
    complete=$(echo "$state" | awk -F 'offset=' -v goal="$goal" '/^slave[0-9]+:.*state=online/ && $2 + 0 >= goal + 0 { n++ } END { print n + 0 }')
    [ "$complete" -lt "$replicas" ] || return 0
    case $state in *state=wait_bgsave* | *state=send_bulk*) ;; *) tries=$((tries + 1));; esac
    if [ $tries -gt 300 ]; then
      warn "Only $complete of $replicas replicas have confirmed the restored data so far."
      return
    fi
    sleep 0.2
  done
}

finish_load() {
  if [ -n "$only" ]; then cli srem "$INCOMPLETE_KEY" "$only"; else cli del "$INCOMPLETE_KEY"; fi > /dev/null
  count_keys "$only"
  echo "$(field run_id "$info") $keys_in_dump $(($(count_expirations) + keys))" > "$LOAD_RECORD"
  # The next save point may be an hour away.
  if has_save_points; then
    save_in_background || warn "The restored data is not in a snapshot until the next save point, because BGSAVE has failed: $obstacle."
  fi
  wait_for_replicas
}

load() {
  has_begun=false
  choose_database
  require_writable
  require_empty
  create_work_folder
  cat > "$work/dump.rdb" || give_up "it does not fit into $DATA_FOLDER"
  case $(head -c 5 "$work/dump.rdb" | tr -d '\0') in REDIS | VALKE) ;; *) give_up "standard input is not an RDB file";; esac
  read_users "$work/dump.rdb"
  make_room_for_converter
  convert_dump
  begin_changes
  load_functions
  load_indexes
  load_keys
  create_users
  finish_load
}
