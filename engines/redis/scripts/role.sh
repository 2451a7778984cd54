#!/bin/sh
# Prints `primary 3` or `replica`. The primary is the master that the data names, or a replica that has been promoted by hand.
set -eu
. ./client.sh
. ./reconnect.sh

# `init` cannot read the data. This file tells it that the volume is a member's, and which primaries are older than its data.
read_noted_epoch() {
  find_data_folder
  noted=''
  [ ! -e "$DATA_FOLDER/guardian-epoch" ] || read -r noted < "$DATA_FOLDER/guardian-epoch" || true
}

note_epoch() {
  read_noted_epoch
  [ "$noted" = "$epoch" ] || echo "$epoch" > "$DATA_FOLDER/guardian-epoch"
}

# A client can delete the name, and a full cache can evict it. A new volume has no name either, but it has no noted epoch.
restore_name() {
  if cli info commandstats | grep -q '^cmdstat_flush'; then
    # The time is later than any earlier epoch.
    epoch=$(date +%s)
  else
    read_noted_epoch
    case $noted/$info in [1-9]*/*state=online*) epoch=$noted;; *) return 0;; esac
  fi
  primary=$GUARDIAN_POD
  cli hset guardian primary "$primary" epoch "$epoch" > /dev/null
}

info=$(cli info)
# In a pod that is not guarded, `guardian check` runs this script, which must then change nothing.
if [ -d "${GUARDIAN_DIR:-/guardian}" ]; then adjust_repl_timeout "$info" > /dev/null 2>&1 || true; fi
named=$(cli hmget guardian primary epoch)
# shellcheck disable=SC2086 # It has two words, or none.
set -- $named
primary=${1:-} epoch=${2:-0}
if [ -z "$primary" ] && [ -d "${GUARDIAN_DIR:-/guardian}" ]; then
  case $info in *role:master*connected_slaves:[1-9]*) restore_name;; esac
fi
if [ -n "$primary" ] && [ -d "${GUARDIAN_DIR:-/guardian}" ]; then note_epoch 2> /dev/null || true; fi
case $primary/$info in
"$GUARDIAN_POD"/*role:master*) echo "primary $epoch";;
*total_net_repl_input_bytes:[1-9]*role:master*) echo "primary $((epoch + 1))";;
*) echo replica;;
esac
