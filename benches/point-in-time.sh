#!/bin/bash
# Compares a base backup and its restore with pgBackRest, on the cluster of KUBECONFIG, whose nodes must be on this machine.
#
# The guardian reads a pod through the API server, and restores into another pod. pgBackRest has one process, and reads a server on this
# machine that has the same data. Both compress with zstd, encrypt, and write to a new repository on the local disk. They take turns.
#
#   GUARDIAN  the command line tool, a release build
#   SIZES     sizes of the databases in MB (default: 500 5000)
#   ROUNDS    runs for each size and tool (default: 5)
#
# It needs root, restic, GNU time, and Debian's pgbackrest and postgresql-15. It prints a Markdown table with the median and the range.
# Memory is the peak resident set size of the largest process on this machine.
set -euo pipefail
cd "$(dirname "$0")/.."
guardian=${GUARDIAN:-guardian} sizes=${SIZES:-500 5000} rounds=${ROUNDS:-5} ns=guardian-bench-archive-$$
e2e/cluster/install.sh time pgbackrest postgresql-15 >&2
PATH=/usr/lib/postgresql/15/bin:$PATH
work=$(mktemp -d)
chown postgres "$work"
as_postgres=(setpriv --reuid=postgres --regid=postgres --clear-groups env -C "$work" "PGHOST=$work" "PGBACKREST_CONFIG=$work/pgbackrest.conf")
stop() { [ ! -e "$1/postmaster.pid" ] || "${as_postgres[@]}" pg_ctl -D "$1" -m immediate stop > /dev/null; }
trap 'stop "$work/data"; stop "$work/restored"; rm -r "$work"; kubectl delete namespace "$ns" --wait=false > /dev/null' EXIT
export RESTIC_REPOSITORY=$work/restic RESTIC_PASSWORD=bench RESTIC_CACHE_DIR=$work/cache

kubectl create namespace "$ns" > /dev/null
"$guardian" enable "$ns" > /dev/null
kubectl -n "$ns" apply -f examples/postgres-basic/policy.yaml > /dev/null
sed 's/memory: 192Mi/memory: 1Gi/; s/storage: 2Gi/storage: 20Gi/' examples/postgres-basic/statefulset.yaml | kubectl -n "$ns" apply -f - > /dev/null
kubectl -n "$ns" rollout status statefulset postgres --timeout=180s > /dev/null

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
  kubectl -n "$ns" exec postgres-0 -c postgres -- psql -U shop -d postgres -qc "$1" &
  "${as_postgres[@]}" psql -qc "$1"
  wait $!
}

# measure NAME COMMAND... adds a line with the seconds and the MiB to the file of that name.
measure() {
  /usr/bin/time -f '%e %M' -o "$work/time" "${@:2}" > "$work/output" 2>&1 || { cat "$work/output" >&2; exit 1; }
  awk '{ print $1, $2 / 1024 }' "$work/time" >> "$work/results-$size-$1"
}

guardian_round() {
  rm -rf "$RESTIC_REPOSITORY"
  restic init --quiet > /dev/null
  measure guardian-backup "$guardian" backup base -n "$ns" postgres
  moment=$("$guardian" backup list -n "$ns" postgres -o json | sed -n 's/.*"to": "\([^"]*\)".*/\1/p')
  measure guardian-restore "$guardian" restore -n "$ns" postgres --to-time "$moment" --to restored
  kubectl -n "$ns" delete pod restored > /dev/null
}

pgbackrest_round() {
  "${as_postgres[@]}" pgbackrest --stanza=bench stanza-create
  touch "$work/on"
  measure pgBackRest-backup "${as_postgres[@]}" pgbackrest --stanza=bench --type=full backup
  rm "$work/on"
  measure pgBackRest-restore "${as_postgres[@]}" sh -ec "pgbackrest --stanza=bench --pg1-path=$work/restored --type=immediate \
    --target-action=promote restore; pg_ctl -D $work/restored -o '$server -p 5433' -l $work/log -t 3600 start"
  stop "$work/restored"
  rm -r "$work/restored" "$work/pgbackrest"
}

# summary NAME COLUMN: the median and the range.
summary() {
  cut -d ' ' -f "$2" "$work/results-$size-$1" | sort -g |
    awk '{ v[NR] = $1 } END { printf "%.1f (%.1f to %.1f)", (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2, v[1], v[NR] }'
}

printf '| MB | tool | backup, s | its memory, MiB | restore, s | its memory, MiB |\n|---|---|---|---|---|---|\n'
written=0
for size in $sizes; do
  # Eight rows fill a page, and zstd shrinks them to about a third. The tables are copied from a first one, which is faster than md5.
  # restic finds no duplicates in them, because each row has the number of its transaction.
  both "create table if not exists seed as select n, (select string_agg(md5(n || '.' || part) || ' and some other words ', '')
    from generate_series(1, 17) part) from generate_series(1, 97000) n"
  for ((table = written + 100; table < size; table += 100)); do both "create table t$table as table seed"; done
  # Otherwise autovacuum would write the tables again during the first round.
  both 'vacuum (freeze, analyze)'
  both checkpoint
  written=$((size - 100))
  for _ in $(seq "$rounds"); do guardian_round; pgbackrest_round; done
  for tool in guardian pgBackRest; do
    echo "| $size | $tool | $(summary $tool-backup 1) | $(summary $tool-backup 2) | $(summary $tool-restore 1) | $(summary $tool-restore 2) |"
  done
done
