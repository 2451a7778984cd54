#!/bin/sh
# Prints `primary 3` or `replica`. The primary is the master that the data names, or a replica that has been promoted by hand.
set -eu
info=$(redis-cli -e info)
primary=$(redis-cli -e hget guardian primary)
epoch=$(redis-cli -e hget guardian epoch)
# FLUSHALL has deleted the name. A new volume has none either, but nobody has flushed it. The time is later than any earlier epoch.
if [ -z "$primary" ] && redis-cli -e info commandstats | grep -q '^cmdstat_flush'; then
  case $info in *role:master*connected_slaves:[1-9]*)
    primary=$GUARDIAN_POD epoch=$(date +%s)
    redis-cli -e hset guardian primary "$primary" epoch "$epoch" > /dev/null;;
  esac
fi
case $primary/$info in
"$GUARDIAN_POD"/*role:master*) echo "primary $epoch";;
*total_net_repl_input_bytes:[1-9]*role:master*) echo "primary $((epoch + 1))";;
*) echo replica;;
esac
