# shellcheck shell=sh
# Functions that wait until the server of this pod has all data. They change nothing.

# The seconds for which a pod may make no progress. The hook then fails, so that `guardian status` shows why, and is repeated.
: "${PATIENCE:=120}"

# Succeeds in a primary, and in a replica that has what its primary had at the first call. Otherwise it sets `obstacle`.
has_caught_up() {
  obstacle="Redis does not answer"
  info=$(cli info 2> /dev/null) || return 1
  [ "$(field role "$info")" != master ] || return 0
  source=$(field master_host "$info")
  case $(field master_sync_in_progress "$info")$(field loading "$info") in *1*) obstacle=''; return 1;; esac
  if [ "$(field master_link_status "$info")" != up ]; then
    obstacle="This replica is not connected to its primary $source. Check that pod, masterauth, and the log of this container" goal=''
    return 1
  fi
  # A primary outside this StatefulSet may have another password. The link then has to be enough.
  # shellcheck disable=SC2086 # REDIS_CLI has options.
  [ -n "$goal" ] || goal=$(field master_repl_offset "$(timeout 3 $REDIS_CLI -h "$source" -p "$(field master_port "$info")" info replication 2> /dev/null)")
  obstacle=''
  [ "$(field slave_repl_offset "$info")" -ge "${goal:-0}" ]
}

# wait_until CONDITION fails the hook if the condition names an obstacle for too long. Without one, data is being copied.
wait_until() {
  goal='' end=$(($(date +%s) + PATIENCE))
  until "$1"; do
    now=$(date +%s)
    if [ -z "$obstacle" ]; then end=$((now + PATIENCE)); elif [ "$now" -ge "$end" ]; then fail "$obstacle"; fi
    sleep 0.5
  done
}
