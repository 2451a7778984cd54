#!/bin/bash
# node-restart-kubelet.sh N: ends the kubelet of node N, which the node starts again after a second. Its pods keep running.
set -euo pipefail; . "$(dirname "$0")/env.sh"
n=${1:?node number}
for pid in $(node_pids "$n"); do
  if [ "$(cat "/proc/$pid/comm" 2>/dev/null)" = kubelet ]; then kill "$pid"; exit; fi
done
die "node $n has no running kubelet"
