# shellcheck shell=sh
# shellcheck disable=SC2154 # The scripts that include this file set these variables.
# The checks of `guardian check` for the policies that choose the primary themselves.

check_nobody_else_elects() {
  if [ "$(field cluster_enabled "$info")" = 1 ]; then
    echo "error: This is a Redis Cluster, which chooses its primaries itself. Use the policy redis-basic."
  elif cli client list type pubsub 2> /dev/null | grep -q ' name=sentinel-'; then
    echo "error: Sentinel watches this server, and would choose another primary than this policy. Use the policy redis-sentinel."
  else
    echo "ok: Neither Sentinel nor Redis Cluster chooses the primary."
  fi
}

# The hooks tell the pods their primary by its DNS name.
check_peers() {
  for peer in $GUARDIAN_PEERS; do
    if answer=$(cli_on "$peer" ping 2>&1); then echo "ok: The hooks can reach ${peer%%.*}."; else
      echo "error: The hooks cannot reach $peer (${answer%%"$NEWLINE"*}). Check that it is ready, and that the headless Service selects it."
    fi
  done
}
