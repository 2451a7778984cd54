#!/bin/bash
# Measures what a base backup through the API server does to other requests, on the cluster of KUBECONFIG, whose nodes must be on this machine.
#
# Two clients each send up to ten requests per second: one reads a ConfigMap, and one changes the StatefulSet's pod template as a dry run, which
# calls both webhooks. The peer is the same cluster without a backup. For the slow bucket, restic's uploads are limited to 2 MiB/s.
#
#   GUARDIAN  the command line tool, a release build
#   ROUNDS    runs of 15 s for each case (default: 3)
#
# It needs restic, curl and ss. It prints the median and the 99th percentile in ms, and the share of the time in which a connection of
# the API server was blocked by a client that did not read.
set -euo pipefail
cd "$(dirname "$0")/.."
e2e/cluster/install.sh curl iproute2 procps >&2
# A pod with so little storage gets no direct connection.
limits='memory: 1Gi\n            ephemeral-storage: 100Mi'
# shellcheck source=archived.sh
. benches/archived.sh
kubectl proxy --unix-socket "$work/api" > /dev/null &
proxy=$!
trap 'kill $proxy; remove_database' EXIT
# No backup ends within its 15 s.
sql -c "$seed" && seq 14 | sed 's/.*/create table t& as table seed;/' | sql -f - -c 'vacuum (freeze)' -c checkpoint
mkdir "$work/slow"
printf '#!/bin/sh\nexec %s --limit-upload 2048 "$@"\n' "$(command -v restic)" > "$work/slow/restic"
chmod +x "$work/slow/restic"
api_server=$(pgrep -ox kube-apiserver)

# ask FILE PATH ARGUMENTS... adds the seconds of 150 requests to the file.
ask() {
  curl -fsS --unix-socket "$work/api" --rate 10/s -w '%{stderr}%{time_total}\n' "${@:3}" "http://localhost/$2&n=[1-150]" > /dev/null 2>> "$work/$1"
}

# A socket has a persist timer while its peer has no room for more data.
watch_connections() { # file
  for _ in $(seq 30); do
    nsenter --net --target "$api_server" ss -Hnto state established '( sport = :6443 )' | grep -c persist >> "$work/$1" || true
    sleep 0.5
  done
}

round() { # case, command...
  local backup='' watcher reader
  if [ $# -gt 1 ]; then
    rm -r "$RESTIC_REPOSITORY" && restic init --quiet > /dev/null
    "${@:2}" -n "$ns" postgres > "$work/output" 2>&1 &
    backup=$!
    until [ "$(sql -c "select count(*) from pg_stat_activity where query like 'copy%base/%'")" = 1 ]; do kill -0 $backup; sleep 0.5; done
    sleep 3
  fi
  watch_connections "$1-blocked" &
  watcher=$!
  ask "$1-read" "api/v1/namespaces/$ns/configmaps/kube-root-ca.crt?" &
  reader=$!
  ask "$1-webhook" "apis/apps/v1/namespaces/$ns/statefulsets/postgres?dryRun=All" -X PATCH -H 'Content-Type: application/merge-patch+json' \
    -d '{"spec": {"template": {"metadata": {"annotations": {"bench": "1"}}}}}'
  wait $watcher $reader
  [ -z "$backup" ] || { kill $backup || { cat "$work/output" >&2; exit 1; }; wait $backup || true; }
}

for _ in $(seq "${ROUNDS:-3}"); do
  round none
  round unlimited "$guardian" backup base
  round limited "$guardian" backup base --rate-limit 10Mi
  round slow env "PATH=$work/slow:$PATH" "$guardian" backup base
done

percentiles() { sort -g "$work/$1" | awk '{ v[NR] = $1 * 1000 } END { printf "%.1f / %.0f", v[int(NR / 2) + 1], v[int(NR * 0.99) + 1] }'; }
printf '| base backup | read, ms | with webhooks, ms | blocked |\n|---|---|---|---|\n'
for case in none unlimited limited slow; do
  blocked=$(awk '{ some += $1 > 0 } END { printf "%.0f %%", 100 * some / NR }' "$work/$case-blocked")
  echo "| $case | $(percentiles $case-read) | $(percentiles $case-webhook) | $blocked |"
done
