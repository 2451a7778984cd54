#!/bin/sh
# Prints `primary` or `replica`. A restarted or replaced primary also calls itself a master, so Sentinel has to agree. The role has no
# version, because Sentinel's epoch begins again when all pods are recreated.
set -eu
. ../../redis/scripts/client.sh
. ./sentinel.sh
info=$(cli info)
case $info in *role:slave*) echo replica; exit;; esac
if find_own_sentinel; then
  read_group "$info"
  if [ "$group_run_id" = "$run_id" ]; then echo primary; else echo replica; fi
else
  # While Sentinel is away, the replicas show whether this is the primary.
  case $info in *connected_slaves:[1-9]*) echo primary;; *) fail "$(why_no_sentinel)";; esac
fi
