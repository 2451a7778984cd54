#!/bin/bash
# Restores a small database across the log of a quiet week, on the cluster of KUBECONFIG, whose nodes must be on this machine.
#
# A run of the log closes a segment every four minutes. Here, the server closes them at once, after one row each, and each day's segments are
# stored as one snapshot, as after their merge. The peer is the same restore to the end of the base backup.
#
#   GUARDIAN  the command line tool, a release build
#   DAYS      days of 360 segments (default: 7)
#   ROUNDS    restores to each moment (default: 3)
#
# It needs restic, and 7 GB on the nodes' disk. It prints the seconds of each restore, and the MB that have entered its pod.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=archived.sh
. benches/archived.sh
sql -c 'create table rows (n int)' -c "alter system set wal_keep_size = '6400MB'" -c 'alter system set fsync = off' -c 'select pg_reload_conf()' > /dev/null
"$guardian" backup base -n "$ns" postgres > /dev/null
moments=("$(last_moment)") days=${DAYS:-7}
for _ in $(seq "$days"); do
  seq 359 | sed 's/.*/insert into rows values (&); select pg_switch_wal();/' | sql > /dev/null
  "$guardian" backup log -n "$ns" postgres >&2
done
moments+=("$(last_moment)")

printf '| segments | restore, s | MB into the pod |\n|---|---|---|\n'
for _ in $(seq "${ROUNDS:-3}"); do
  for weeks in 0 1; do
    sync
    began=$EPOCHREALTIME
    "$guardian" restore time -n "$ns" postgres --to-time "${moments[$weeks]}" --to restored > "$work/output" 2>&1 || { cat "$work/output" >&2; exit 1; }
    ended=$EPOCHREALTIME
    grep 'through the API server' "$work/output" >&2 || true
    [ "$(kubectl -n "$ns" exec restored -- psql -Atc 'select count(*) from rows')" = $((weeks * days * 359)) ]
    kubectl -n "$ns" exec restored -- cat /sys/class/net/eth0/statistics/rx_bytes |
      awk -v segments=$((weeks * days * 360)) -v began="$began" -v ended="$ended" '{ printf "| %d | %.1f | %.0f |\n", segments, ended - began, $1 / 1e6 }'
    kubectl -n "$ns" delete pod restored > /dev/null
  done
done
echo "The repository has $(du -sm "$RESTIC_REPOSITORY" | cut -f1) MB."
