#!/bin/sh
# Prints `primary 3` or `replica`. The primary is the master that the data names, or a replica that has been promoted by hand.
set -eu
. ./client.sh
. ./reconnect.sh

# `init` cannot read the data. This file tells it that the volume is a member's, and which primaries are older than its data.
note_epoch() {
  find_data_folder
  noted=''
  [ ! -e "$DATA_FOLDER/guardian-epoch" ] || read -r noted < "$DATA_FOLDER/guardian-epoch" || true
  [ "$noted" = "$epoch" ] || echo "$epoch" > "$DATA_FOLDER/guardian-epoch"
}

info=$(cli info)
# In a pod that is not guarded, `guardian check` runs this script, which must then change nothing.
if [ -d /guardian ]; then adjust_repl_timeout "$info" > /dev/null 2>&1 || true; fi
named=$(cli hmget guardian primary epoch)
# shellcheck disable=SC2086 # It has two words, or none.
set -- $named
primary=${1:-} epoch=${2:-0}
# FLUSHALL has deleted the name. A new volume has none either, but nobody has flushed it. The time is later than any earlier epoch.
if [ -z "$primary" ] && [ -d /guardian ] && cli info commandstats | grep -q '^cmdstat_flush'; then
  case $info in *role:master*connected_slaves:[1-9]*)
    primary=$GUARDIAN_POD epoch=$(date +%s)
    cli hset guardian primary "$primary" epoch "$epoch" > /dev/null;;
  esac
fi
if [ -n "$primary" ] && [ -d /guardian ]; then note_epoch 2> /dev/null || true; fi
case $primary/$info in
"$GUARDIAN_POD"/*role:master*) echo "primary $epoch";;
*total_net_repl_input_bytes:[1-9]*role:master*) echo "primary $((epoch + 1))";;
*) echo replica;;
esac
