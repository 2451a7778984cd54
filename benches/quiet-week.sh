#!/bin/bash
# Restores a small database across the log of a quiet week, on the cluster of KUBECONFIG, whose nodes must be on this machine.
#
# The log is stored once a minute. Here, the server commits the transactions of a day's marks at once, with one row for each, and each day
# is stored as one snapshot, as after its merge. The peer is the same restore to the end of the base backup. Then further runs follow one
# another, with a row before each, to measure their time and what they add to the repository.
#
#   GUARDIAN  the command line tool, a release build
#   DAYS      days of 1,440 marks (default: 7)
#   RUNS      further runs (default: 60)
#   UNMERGED  snapshots before those runs, which stand in for the runs of a day that is not merged yet (default: 1620)
#   ROUNDS    restores to each moment (default: 3)
#
# It needs restic and jq. It prints the seconds of each restore, and the MB that have entered its pod.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=archived.sh
. benches/archived.sh
sql -c 'create table rows (n int)' > /dev/null
"$guardian" backup base -n "$ns" postgres > /dev/null
moments=("$(last_moment)") days=${DAYS:-7}
for _ in $(seq "$days"); do
  seq 1440 | sed 's/.*/insert into rows values (&); select txid_current(); select txid_current(); select txid_current();/' | sql > /dev/null
  "$guardian" backup log -n "$ns" postgres >&2
done
moments+=("$(last_moment)")

printf '| days | restore, s | MB into the pod |\n|---|---|---|\n'
for _ in $(seq "${ROUNDS:-3}"); do
  for weeks in 0 1; do
    sync
    began=$EPOCHREALTIME
    "$guardian" restore time -n "$ns" postgres --to-time "${moments[$weeks]}" --to restored > "$work/output" 2>&1 || { cat "$work/output" >&2; exit 1; }
    ended=$EPOCHREALTIME
    grep 'through the API server' "$work/output" >&2 || true
    [ "$(kubectl -n "$ns" exec restored -- psql -Atc 'select count(*) from rows')" = $((weeks * days * 1440)) ]
    kubectl -n "$ns" exec restored -- cat /sys/class/net/eth0/statistics/rx_bytes |
      awk -v days=$((weeks * days)) -v began="$began" -v ended="$ended" '{ printf "| %d | %.1f | %.0f |\n", days, ended - began, $1 / 1e6 }'
    kubectl -n "$ns" delete pod restored > /dev/null
  done
done

# Each has the tag of the last run, and brings its own index file, as a run does.
tag=$(restic snapshots --json --path /log.tar | jq -r 'last.tags[0]')
# shellcheck disable=SC2016 # The inner shell expands its arguments.
seq "${UNMERGED:-1620}" | xargs -r -P "$(nproc)" -n 1 bash -c \
  'echo "$2" | restic backup --quiet --stdin --stdin-filename log.tar --host "$0" --tag "$1"' "$ns/postgres:archive" "$tag"

bytes() { du -sb "$RESTIC_REPOSITORY" | cut -f1; }
before=$(bytes) runs=${RUNS:-60}
echo "The repository has $((before / 1000000)) MB."
for row in $(seq "$runs"); do
  sql -c "insert into rows values ($row)"
  began=$EPOCHREALTIME
  "$guardian" backup log -n "$ns" postgres > /dev/null
  awk -v began="$began" -v ended="$EPOCHREALTIME" 'BEGIN { print ended - began }'
done | sort -g | awk '{ v[NR] = $1 } END { printf "A run takes %.1f s (%.1f to %.1f).\n", v[int((NR + 1) / 2)], v[1], v[NR] }'
echo "Each run adds $((($(bytes) - before) / runs / 1000)) kB to the repository."
