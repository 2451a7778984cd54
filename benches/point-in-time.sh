#!/bin/bash
# Compares a base backup and its restore with pgBackRest, on the cluster of KUBECONFIG, whose nodes must be on this machine.
#
# The guardian reads a pod, and restores into another one. pgBackRest reads a server on this machine that has the same data. Both compress
# with zstd, encrypt, and write to a new repository on the local disk. They take turns, and have all processors, except in the row "one CPU",
# in which the command and restic share one, as in a Job with the default limits. pgBackRest has one process, or two and the level 1 if it is
# "tuned". The row "again" is a second base backup into the same repository, after a hundredth of the rows at the end of each table have changed.
#
#   GUARDIAN  the command line tool, a release build
#   SIZES     sizes of the databases in MB (default: 500 5000)
#   ROUNDS    backups for each size and tool (default: 5)
#   RESTORES  restores of each backup (default: 1)
#
# It needs root, the restic of e2e/restic/install.sh, GNU time, and Debian's pgbackrest and postgresql-15. It prints a Markdown table with the median and the range.
# Memory is the peak resident set size of the largest process on this machine. A second table has the median CPU time of each part, and
# the bytes that the API server has read meanwhile, including those of its other clients and of etcd.
set -euo pipefail
cd "$(dirname "$0")/.."
sizes=${SIZES:-500 5000} rounds=${ROUNDS:-5}
e2e/cluster/install.sh time procps pgbackrest postgresql-15 >&2
PATH=/usr/lib/postgresql/15/bin:$PATH
# shellcheck source=archived.sh
. benches/archived.sh
chown postgres "$work"
as_postgres=(setpriv --reuid=postgres --regid=postgres --clear-groups env -C "$work" "PGHOST=$work" "PGBACKREST_CONFIG=$work/pgbackrest.conf")
stop() { [ ! -e "$1/postmaster.pid" ] || "${as_postgres[@]}" pg_ctl -D "$1" -m immediate stop > /dev/null; }
trap 'stop "$work/data"; stop "$work/restored"; remove_database' EXIT

cat > "$work/pgbackrest.conf" <<CONF
[global]
repo1-path=$work/pgbackrest
repo1-cipher-type=aes-256-cbc
repo1-cipher-pass=bench
compress-type=zst
start-fast=y
lock-path=$work
log-level-file=off
log-level-console=error
[bench]
pg1-path=$work/data
pg1-socket-path=$work
CONF
"${as_postgres[@]}" initdb -D "$work/data" > /dev/null
server="-c listen_addresses= -c unix_socket_directories=$work"
archiver="-c archive_mode=on -c archive_command='test ! -e ../on || pgbackrest --stanza=bench archive-push %p'"
"${as_postgres[@]}" pg_ctl -D "$work/data" -o "$server $archiver" -l "$work/log" start > /dev/null

both() {
  sql -c "$1" &
  "${as_postgres[@]}" psql -qc "$1"
  wait $!
}

# Prints the CPU seconds of the programs that carry an exec and those of the whole machine, and the MB that the API server has read.
counters() {
  local pid
  for pid in $(pgrep '^(kube-apiserver|kubelet|containerd)'); do cat "/proc/$pid/stat" 2> /dev/null || true; done |
    awk '{ ticks += $14 + $15 } END { printf "%f ", ticks / 100 }'
  awk '$1 == "cpu" { printf "%f ", ($2 + $3 + $4 + $7 + $8) / 100 }' /proc/stat
  for pid in $(pgrep -x kube-apiserver); do cat "/proc/$pid/io"; done | awk '$1 == "rchar:" { bytes += $2 } END { printf "%f\n", bytes / 1e6 }'
}

# measure NAME COMMAND... adds a line to the file of that name: the seconds, the MiB, the CPU seconds of the command with its children, of
# the cluster's programs and of everything else, and the MB of the API server.
measure() {
  local before
  # Otherwise the files of the last round would be written to the disk during this one.
  sync
  before=$(counters)
  /usr/bin/time -f '%e %M %U %S' -o "$work/time" "${@:2}" > "$work/output" 2>&1 || { cat "$work/output" >&2; exit 1; }
  grep 'through the API server' "$work/output" >&2 || true
  echo "$(cat "$work/time") $before $(counters)" |
    awk '{ print $1, $2 / 1024, $3 + $4, $8 - $5, $9 - $6 - ($8 - $5) - $3 - $4, $10 - $7 }' >> "$work/results-$size-$1"
}

with_pgbackrest() { # name, options...
  rm -rf "$work/pgbackrest"
  "${as_postgres[@]}" pgbackrest --stanza=bench stanza-create
  touch "$work/on"
  measure "$1" "${as_postgres[@]}" pgbackrest --stanza=bench --type=full "${@:2}" backup
  rm "$work/on"
}

with_guardian() { # name, launcher...
  new_repository
  measure "$1" "${@:2}" "$guardian" backup base -n "$ns" postgres
}

back_up() {
  with_guardian one-CPU-backup taskset --cpu-list 0
  with_pgbackrest tuned-backup --process-max=2 --compress-level=1
  with_guardian guardian-backup
  with_pgbackrest pgBackRest-backup
  sql <<< "select format('update %I set n = n + 1 where n > 96000', tablename) from pg_tables where schemaname = 'public' \\gexec
    checkpoint" > /dev/null
  local first
  first=$(du -sm "$RESTIC_REPOSITORY" | cut -f 1)
  measure again-backup "$guardian" backup base -n "$ns" postgres
  echo "The second base backup has grown the repository from $first MiB to $(du -sm "$RESTIC_REPOSITORY" | cut -f 1) MiB." >&2
}

restore() {
  measure guardian-restore "$guardian" restore time -n "$ns" postgres --to-time "$(last_moment)" --to restored
  kubectl -n "$ns" delete pod restored > /dev/null
  # Its files are deleted with its volume, which must not slow the other tool down.
  while kubectl get persistentvolumes -o jsonpath='{.items[*].spec.claimRef.name}' | grep -q restored-data; do sleep 1; done
  measure pgBackRest-restore "${as_postgres[@]}" sh -ec "pgbackrest --stanza=bench --pg1-path=$work/restored --type=immediate \
    --target-action=promote restore; pg_ctl -D $work/restored -o '$server -p 5433' -l $work/log -t 3600 start"
  stop "$work/restored"
  rm -r "$work/restored"
}

# summary NAME COLUMN: the median and the range.
summary() {
  cut -d ' ' -f "$2" "$work/results-$size-$1" | sort -g |
    awk '{ v[NR] = $1 } END { printf "%.1f (%.1f to %.1f)", (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2, v[1], v[NR] }'
}

printf '| MB | tool | backup, s | its memory, MiB | restore, s | its memory, MiB |\n|---|---|---|---|---|---|\n'
written=0
for size in $sizes; do
  # The tables are copied from a first one, which is faster than md5. restic finds no duplicates in them, because each row has the number of
  # its transaction.
  both "$seed"
  for ((table = written + 100; table < size; table += 100)); do both "create table t$table as table seed"; done
  # Otherwise autovacuum would write the tables again during the first round.
  both 'vacuum (freeze, analyze)'
  both checkpoint
  written=$((size - 100))
  for _ in $(seq "$rounds"); do
    back_up
    for _ in $(seq "${RESTORES:-1}"); do restore; done
  done
  for tool in guardian pgBackRest; do
    echo "| $size | $tool | $(summary $tool-backup 1) | $(summary $tool-backup 2) | $(summary $tool-restore 1) | $(summary $tool-restore 2) |"
    for step in backup restore; do
      echo "| $size | $tool | $step |$(for column in 3 4 5 6; do summary $tool-$step $column | awk '{ printf " %s |", $1 }'; done)" >> "$work/parts"
    done
  done
  for row in 'guardian, one CPU:one-CPU' 'guardian, again:again' 'pgBackRest, tuned:tuned'; do
    echo "| $size | ${row%:*} | $(summary "${row#*:}-backup" 1) | $(summary "${row#*:}-backup" 2) | | |"
  done
done
printf '\n| MB | tool | step | CPU of the command, s | of API server, kubelets and runtimes | of pods and the rest | MB through the API server |\n'
printf '|---|---|---|---|---|---|---|\n'
cat "$work/parts"
