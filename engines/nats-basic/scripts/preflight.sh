#!/bin/sh
# Checks what this policy assumes, and changes nothing.
set -eu
. ./client.sh
. ../../redis-basic/scripts/volume.sh

check_health() {
  if monitor healthz > /dev/null 2>&1; then echo "ok: The server is healthy, and has caught up."; else
    echo "error: $monitor_url/healthz reports an error, so an update would stop here. The server's log says why. [member-unhealthy]"
  fi
}

check_store() {
  folder=$(value store_dir "$varz")
  if [ -z "$folder" ]; then
    echo "ok: JetStream is off, so the server stores no messages."
  elif is_on_persistent_volume "$folder"; then
    echo "ok: JetStream's folder $folder is on a volume."
  else
    echo "warning: JetStream's folder $folder is not on a persistent volume, so each new pod starts empty. Turn on the chart's file store with a PVC. [data-not-on-volume]"
  fi
}

check_cluster() {
  [ "${GUARDIAN_REPLICAS:-1}" -gt 1 ] || return 0
  size=$(value cluster_size "$varz")
  if [ "$(value routes "$varz")" = 0 ]; then
    echo "warning: This server has no route to another one, so the pods do not form a cluster. Check cluster.routes. [pods-not-clustered]"
  elif [ "$size" = 2 ]; then
    echo "warning: JetStream has two servers, so it has no majority while one restarts. Use three. [two-members]"
  else
    echo "ok: This server is part of a cluster."
  fi
  [ -z "$size" ] || check_streams
}

check_streams() {
  single=$(monitor 'jsz?streams=true&config=true' | tr ',' '\n' | grep -cE '"num_replicas": *[12]([^0-9]|$)') || true
  if [ "$single" = 0 ]; then echo "ok: Each stream of this server has at least three replicas."; else
    echo "warning: Streams with fewer than three replicas are unavailable while this pod restarts, and it has $single of them. Raise their replicas. [too-few-copies]"
  fi
}

if ! varz=$(monitor varz 2> /dev/null); then
  echo "error: The monitoring port does not answer at $monitor_url. Set http_port in the configuration of NATS, or with.monitorPort. [not-checked]"
  exit 0
fi
echo "ok: The hooks reach the monitoring port at $monitor_url."
check_health
check_store
check_cluster
