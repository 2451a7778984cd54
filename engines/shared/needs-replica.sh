# shellcheck shell=sh
# report_needed_replicas NEEDED CONNECTED WAIT tells `guardian guard` when a restart pauses the writes of this primary.
report_needed_replicas() {
  [ "${1:-0}" -gt 0 ] 2> /dev/null || return 0
  if [ "${2:-0}" -gt "$1" ]; then also=''; else also=' They also pause while each replica restarts.'; fi
  echo "ok: The primary needs $1 of its $2 replicas, so after its restart, writes pause until they reconnect, $3.$also [needs-replica]"
}
