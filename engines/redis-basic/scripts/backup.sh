#!/bin/sh
# The tasks dump, load and verify, for Redis 7 or newer and Valkey. A dump is an RDB file, which a server can also load at its start.
set -eu
. ../../redis/scripts/client.sh

. ../../shared/backup.sh

# has_own_key CLIENT succeeds if the key `guardian` is the one in which the full policies name the primary.
has_own_key() { [ "$("$1" hmget guardian primary epoch 2> /dev/null | grep -c .)" = 2 ]; }

count_keys() {
  keys=$(echo "$info" | awk -F '[=,]' '/^db[0-9]+:/ { sum += $2 } END { printf "%.0f", sum }')
  if has_own_key cli; then keys=$((keys - 1)); fi
}

dump() {
  if [ "$(field role "$info")" = slave ] && [ "$(field master_link_status "$info")" != up ]; then decline "it is not connected to its primary"; fi
  if [ "$(field role "$info")" = master ] && [ "${GUARDIAN_ROLE:-}" = replica ]; then decline "it does not replicate yet"; fi
  cli --rdb -
}

converter() { (unset REDISCLI_AUTH; "$client_program" -e -s /guardian/converter.sock "$@"); }

# Starts a second server without a network, which loads the dump and checks its checksum. It has another name, so that the hooks do not
# take it for the real one.
start_converter() {
  ln -s "$(readlink "$server_process/exe" || command -v redis-server || command -v valkey-server)" "$work/converter"
  databases=$(cli config get databases 2> /dev/null | sed -n 2p)
  set -- --port 0 --unixsocket /guardian/converter.sock --dir "$work" --save '' --aof-use-rdb-preamble no --databases "${databases:-16}"
  for module in $(cli module list 2> /dev/null | grep '[.]so$'); do set -- "$@" --loadmodule "$module"; done
  "$work/converter" "$@" > "$work/log" 2>&1 &
  converter_pid=$!
  until [ "$(converter ping 2> /dev/null)" = PONG ]; do
    kill -0 "$converter_pid" 2> /dev/null ||
      fail "The dump is truncated or damaged, or from a newer version. Nothing was changed. $(grep ' # ' "$work/log" | tail -n 1)"
    sleep 0.2
  done
}

stop_converter() {
  if [ -n "$converter_pid" ] && kill "$converter_pid" 2> /dev/null; then wait "$converter_pid" || true; fi
  converter_pid=''
}

# A running server cannot load an RDB file, so the converter rewrites it as commands. It ends before the real server gets them, so the
# data is never in memory twice.
convert_to_commands() {
  start_converter
  rm "$work/dump.rdb"
  if has_own_key converter; then converter del guardian > /dev/null; fi
  converter bgrewriteaof > /dev/null
  while state=$(converter info persistence) && [ "$(field aof_rewrite_in_progress "$state")" = 1 ]; do sleep 0.2; done
  [ "$(field aof_last_bgrewrite_status "$state")" = ok ] ||
    fail "The dump cannot be rewritten as commands. Nothing was changed. Check the free space in $DATA_FOLDER."
  stop_converter
}

load() {
  [ "$(field role "$info")" = master ] || fail "$GUARDIAN_POD is a replica. Load the dump in the primary."
  count_keys
  [ "$keys" = 0 ] || refuse_data "$keys keys"
  find_data_folder
  work=$(mktemp -d "$DATA_FOLDER/guardian-load.XXXXXX") converter_pid=''
  trap 'stop_converter; rm -r "$work"' EXIT
  cat > "$work/dump.rdb"
  convert_to_commands
  begin_load
  set -- "$work"/appendonlydir/*.base.aof
  cli --pipe --pipe-timeout 0 < "$1" > "$work/log" 2>&1 || fail_load "$(head -n 1 "$work/log")"
  [ "$(field evicted_keys "$(cli info stats)")" = "$(field evicted_keys "$info")" ] || fail_load "it does not fit into maxmemory"
  rm "$1"
  # The next save point may be an hour away. The command fails if the server is saving already.
  if [ -n "$(cli config get save 2> /dev/null | sed -n 2p)" ]; then cli save > /dev/null || true; fi
}

# A server does not start with damaged files, so it is enough that it answers with data.
verify() {
  count_keys
  report_content "$keys" "$keys keys"
}

wait_for_server < /dev/null
info=$(cli info)
[ "$(field cluster_enabled "$info")" != 1 ] || fail "$GUARDIAN_POD has only one shard of a Redis Cluster. Back that up with guardian snapshot."
case $(field redis_version "$info") in [1-6].*) fail "This task needs Redis 7 or newer. Back older versions up with guardian snapshot.";; esac
run_task
