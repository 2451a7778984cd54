#!/bin/bash
# Compares the pause of `guardian migrate --execute` from PostgreSQL 15 to 17 with `pg_dumpall | psql` and ANALYZE by hand, on the cluster of KUBECONFIG.
#
# By hand, the dump goes directly from the old pod to a second one that is already running, and nothing is compared. The guardian's pause is the longest
# time between two writes of a client. They take turns, and each migration is undone before the next round. `pg_upgrade --copy` with ANALYZE runs
# outside the cluster, on the same tables.
#
#   GUARDIAN  the command line tool
#   SIZES     sizes of the databases in MB (default: 100 1000)
#   ROUNDS    runs for each size (default: 3)
#   LIMIT     a CPU limit, such as 150m, under which the last size is migrated once more (default: none)
#
# It needs root, GNU time, jq and micromamba. It prints a Markdown table with the median and the range. Memory is the peak resident set size of the command.
set -euo pipefail
cd "$(dirname "$0")/.."
guardian=${GUARDIAN:-guardian} sizes=${SIZES:-100 1000} rounds=${ROUNDS:-3} ns=guardian-bench-migration-$$
e2e/cluster/install.sh time jq >&2
work=$(mktemp -d)
trap 'rm -r "$work"; kubectl delete namespace "$ns" --wait=false > /dev/null' EXIT
k() { kubectl -n "$ns" "$@"; }
manifests() { sed "s/memory: 192Mi/memory: 1Gi/; s/storage: 2Gi/storage: 20Gi/" examples/postgres-basic/statefulset.yaml; }
sql() { k exec postgres-0 -c postgres -- psql -U shop -d postgres -qc "$1"; }

kubectl create namespace "$ns" > /dev/null
"$guardian" enable "$ns" > /dev/null
k apply -f examples/postgres-basic/policy.yaml > /dev/null
manifests | k apply -f - > /dev/null
k rollout status statefulset postgres --timeout=180s > /dev/null
sql 'create table writes (at timestamptz default clock_timestamp())'
k run writer --image=postgres:15 --env=PGHOST=postgres --env=PGUSER=shop --env=PGPASSWORD=change-me --env=PGCONNECT_TIMEOUT=2 --command -- \
  sh -c 'trap exit TERM; while :; do psql -d postgres -qc "insert into writes default values"; sleep 0.5; done' > /dev/null

by_hand() {
  k run new --image=postgres:17 --env=POSTGRES_PASSWORD=bench > /dev/null
  k wait pod/new --for=condition=Ready --timeout=180s > /dev/null
  until k exec new -- pg_isready -qh 127.0.0.1 2> /dev/null; do sleep 1; done
  /usr/bin/time -f %e -a -o "$work/$size-hand" kubectl -n "$ns" exec new -- bash -eo pipefail -c \
    'PGPASSWORD=change-me pg_dumpall -h postgres -U shop | psql -qU postgres; vacuumdb -qU postgres --all --analyze-only' > /dev/null
  k delete pod new > /dev/null
}

# locally VERSION PROGRAM ARGUMENT... runs a program of that PostgreSQL outside the cluster.
locally() {
  env -C "$work/local" PGHOST="$work/local" PGDATA="$work/local/$1" setpriv --reuid=nobody --regid=nogroup --clear-groups "$work/$1/bin/$2" "${@:3}" > /dev/null
}
start_locally() { locally "$1" pg_ctl start --log=log --options="-h '' -k $work/local"; }
sql_in_both() {
  locally 15 psql -d postgres -qc "$1" &
  sql "$1"
  wait $!
}

by_pg_upgrade() {
  local TIMEFORMAT=%R
  { time {
    locally 17 initdb --auth=trust
    locally 17 pg_upgrade --copy --old-bindir="$work/15/bin" --old-datadir=15 --new-datadir=17
    start_locally 17
    locally 17 vacuumdb --all --analyze-only
  } 2>&3; } 3>&2 2>> "$work/$size-upgrade"
  locally 17 pg_ctl stop
  rm -r "$work/local/17"
}

# when_asked TAG changes the image as soon as the command in the background waits for that.
when_asked() {
  until k get pod postgres-0 -o jsonpath='{.metadata.finalizers}' | grep -q parked; do kill -0 $!; sleep 1; done
  k set image statefulset/postgres "postgres=postgres:$1" > /dev/null
  wait $!
}

by_guardian() {
  /usr/bin/time -f %M -o "$work/memory" "$guardian" migrate -n "$ns" postgres --image postgres:17 --skip-isolation-test --execute -o json > "$work/report" &
  sql 'truncate writes'
  when_asked 17
  sleep 5
  k exec postgres-0 -c postgres -- psql -U shop -d postgres -Atc \
    'select extract(epoch from max(gap)) from (select at - lag(at) over (order by at) as gap from writes) gaps' >> "$work/$size-pause"
  jq .seconds.pause "$work/report" >> "$work/$size-estimate"
  jq -c .seconds "$work/report" >&2
  awk '{ print $1 / 1024 }' "$work/memory" >> "$work/$size-memory"
  "$guardian" migrate undo -n "$ns" postgres --yes >&2 &
  when_asked 15
  "$guardian" migrate discard -n "$ns" postgres --yes >&2
}

summary() {
  sort -g "$work/$size-$1" | awk '{ v[NR] = $1 } END { printf "%.0f (%.0f to %.0f)", (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2, v[1], v[NR] }'
}

chmod 755 "$work"
install -d -o nobody "$work/local"
for version in 15 17; do
  micromamba create --yes --quiet --prefix "$work/$version" --override-channels --channel conda-forge "postgresql=$version" >&2
done
locally 15 initdb --auth=trust

printf '| MB | pg_upgrade, s | by hand, s | pause, s | its estimate, s | memory, MiB |\n|---|---|---|---|---|---|\n'
written=0
for size in $sizes; do
  start_locally 15
  # Each table has 100 MB with its index.
  for ((table = written; table < size; table += 100)); do
    sql_in_both "create table t$table as select n, repeat(md5(n::text), 7) as note, now() as at from generate_series(1, 340000) n; alter table t$table add primary key (n)"
  done
  sql_in_both 'vacuum (freeze, analyze)'
  locally 15 pg_ctl stop
  sql checkpoint
  written=$size
  for _ in $(seq "$rounds"); do by_pg_upgrade; by_hand; by_guardian; done
  echo "| $size | $(summary upgrade) | $(summary hand) | $(summary pause) | $(summary estimate) | $(summary memory) |"
done

if [ -n "${LIMIT:-}" ]; then
  size="$size at $LIMIT"
  k set resources statefulset postgres --containers=postgres --limits="cpu=$LIMIT" > /dev/null
  k rollout status statefulset postgres --timeout=180s > /dev/null
  by_guardian
  echo "| $size | | | $(summary pause) | $(summary estimate) | $(summary memory) |"
fi
