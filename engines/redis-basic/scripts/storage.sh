# shellcheck shell=sh
# shellcheck disable=SC2034,SC2154 # client.sh and the including scripts share variables with this file.
# Finds out where and how the server keeps its data, also if CONFIG is renamed or forbidden. It needs client.sh, and INFO in `info`.
. ../../postgres/scripts/mounts.sh

# config_value NAME prints a setting, and fails if CONFIG is renamed or forbidden.
config_value() { _reply=$(cli config get "$1" 2> /dev/null) && echo "$_reply" | sed -n 2p; }

# Sets `folder`. It fails if that is only a guess.
find_folder() {
  if folder=$(config_value dir) && [ -n "$folder" ]; then return; fi
  if [ -n "$server_process" ] && folder=$(readlink "$server_process/cwd" 2> /dev/null); then return; fi
  find_data_folder
  folder=$DATA_FOLDER
  return 1
}

is_on_volume() { is_persistent "$folder"; }

has_snapshot() { [ "$(echo "$folder"/*.rdb)" != "$folder/*.rdb" ]; }

# Prints `on`, `off` or nothing, according to the configuration files.
# shellcheck disable=SC2086 # It is a list.
configured_snapshots() { awk '$1 == "save" && answer != "on" { answer = $2 ~ /^[0-9]/ ? "on" : "off" } END { print answer }' $config_files /dev/null; }

# Succeeds if the server has neither an append-only file nor a save point. Arguments may override the configuration files, so without
# CONFIG, these count only if there is no snapshot.
saves_nothing() {
  [ "$(field aof_enabled "$info")" != 1 ] || return 1
  if _points=$(config_value save); then [ -z "$_points" ]; else ! has_snapshot && [ "$(configured_snapshots)" = off ]; fi
}

# Prints when the server started, as Unix time.
start_time() {
  _now=$(field server_time_usec "$info")
  echo $((${_now:-$(date +%s)000000} / 1000000 - $(field uptime_in_seconds "$info")))
}
