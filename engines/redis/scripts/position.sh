# shellcheck shell=sh
# Prints how new the data of a pod is, or `none`. A restart or an unfinished copy makes the replication offset meaningless. So the
# position is the time of the last heartbeat in the data, which writes.sh leaves there, and then the bytes received since.
position_of() {
  state=$(cli_on "$1" info replication)
  heartbeat=$(cli_on "$1" hmget guardian beat replid offset)
  received=$(field slave_repl_offset "$state")
  # shellcheck disable=SC2086 # It has three words, or none.
  set -- $heartbeat
  if [ $# != 3 ]; then
    # This value is -1 until the first copy is complete.
    if [ -z "$received" ] || [ "$(field master_link_down_since_seconds "$state")" = -1 ]; then echo none; return; fi
    echo "$(field master_replid "$state") $received"
    return
  fi
  bytes=0
  case $2 in "$(field master_replid "$state")" | "$(field master_replid2 "$state")") bytes=$((${received:-0} > $3 ? received - $3 : 0));; esac
  if [ $bytes -ge $((1 << 31)) ]; then echo none; else echo "heartbeat $(($1 << 31 | bytes))"; fi
}
