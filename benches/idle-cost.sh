#!/bin/bash
# idle-cost.sh [SUBJECT...]: measures the CPU that the checks add to idle databases, on our own cluster, which needs cgroup v1 for that.
#
# A subject is a folder of examples/, `patroni`, `postgres-exporter` or `mysqld-exporter`. All subjects run at the same time. They are measured
# first without checks, which means on hold or without an exporter, and then with them. An exporter runs outside of the pod, is scraped every
# 15 s, and counts towards its database. Readiness probes run only at the start, because their cost varies by more than that of the checks.
#
#   GUARDIAN  the command line tool
#   ROUNDS    rounds with checks (default: 5). Together, they should last ten minutes, in which each check runs at least once
#   ROUND     seconds of one round (default: 120)
#
# It prints a Markdown table in millicores, for the pod of each subject to which the checks add most.
# shellcheck disable=SC2154 # env.sh sets the variables.
set -euo pipefail
cd "$(dirname "$0")/.."
. e2e/cluster/env.sh
. e2e/cluster/archive.sh
guardian=${GUARDIAN:-guardian} rounds=${ROUNDS:-5} seconds=${ROUND:-120} cgroup=/sys/fs/cgroup/cpuacct/$CLUSTER
[ $# -gt 0 ] || set -- postgres-basic postgres-exporter mysql-basic mysqld-exporter redis-basic postgres patroni redis-failover
subjects=("$@") background=()
declare -A counters exporters
T=$(mktemp -d)
trap 'kill "${background[@]}" 2> /dev/null || true; rm -r "$T"; kubectl delete namespace "${subjects[@]/#/cost-}" --wait=false > /dev/null' EXIT
k() { kubectl -n "cost-$subject" "$@"; }

# The image postgres:17 has Debian's Perl wrapper as its psql, like the official one.
manifests() {
  case $subject in
    patroni) cat benches/failover/patroni.yaml ;;
    postgres-basic | postgres-exporter) sed 's/postgres:15/postgres:17/' examples/postgres-basic/statefulset.yaml ;;
    mysqld-exporter) cat examples/mysql-basic/statefulset.yaml ;;
    *) cat "examples/$subject/statefulset.yaml" ;;
  esac | k create --dry-run=client -o json -f - | jq '
    (.spec.template.spec.containers[]? | select(.readinessProbe.exec)) |=
      (.startupProbe = .readinessProbe + {failureThreshold: 1000} | del(.readinessProbe, .livenessProbe))'
}

install_subject() {
  kubectl create namespace "cost-$subject"
  case $subject in
    patroni) benches/failover/image.sh ;;
    *-exporter) unpack "$T/$subject" "prometheus-$subject" ;;
    *) "$guardian" enable "cost-$subject" && k apply -f "examples/$subject/policy.yaml" ;;
  esac
  manifests | k apply -f -
}

find_counters() {
  local pod id
  while read -r pod id; do
    counters[$subject $pod]=$(find "$cgroup" -type d -name "${id#*//}")/cpuacct.usage
  done < <(k get pods -o json | jq -r '.items[] | select(.metadata.ownerReferences[0].kind == "StatefulSet") | .spec.containers[0].name as $first |
    .metadata.name + " " + (.status.containerStatuses[] | select(.name == $first).containerID)')
}

start_exporter() { # port, data source with HOST in the place of the pod's address
  DATA_SOURCE_NAME=${2/HOST/$(k get pods -o jsonpath='{.items[0].status.podIP}')} \
    "$T/$subject/usr/bin/prometheus-$subject" --web.listen-address="127.0.0.1:$1" > "$T/$subject.log" 2>&1 &
  exporters[$subject]=$! background+=($!)
  sleep 2
  curl -fsS "http://127.0.0.1:$1/metrics" | grep -E '^(pg|mysql)_up 1' || die "$(cat "$T/$subject.log")"
  while sleep 15; do curl -fsS "http://127.0.0.1:$1/metrics"; done &
  background+=($!)
}

start_checks() {
  case $subject in
    postgres-exporter) start_exporter 29187 'postgresql://shop:change-me@HOST/postgres?sslmode=disable' ;;
    mysqld-exporter) start_exporter 29104 'root:change-me@(HOST:3306)/' ;;
    *) k annotate statefulset --all stateful-guardian.io/hold- ;;
  esac
}

# Prints the subject, the pod and its nanoseconds of CPU so far.
read_counters() {
  local key exporter ticks
  for key in "${!counters[@]}"; do
    exporter=${exporters[${key% *}]:-} ticks=0
    [ -z "$exporter" ] || ticks=$(awk '{ print $14 + $15 }' "/proc/$exporter/stat")
    echo "$key $(($(< "${counters[$key]}") + ticks * 10000000))"
  done
}

measure() { # side
  read_counters > "$T/before"
  sleep "$seconds"
  read_counters | paste "$T/before" - | awk -v side="$1" -v seconds="$seconds" '{ print side, $1, $2, ($6 - $3) / seconds / 1e6 }' >> "$T/rounds"
}

count_execs() { kubectl get --raw /metrics | awk '/^apiserver_request_total.*subresource="exec"/ { sum += $NF } END { print sum + 0 }'; }

for subject; do install_subject; done > /dev/null
for subject; do
  k wait statefulset --all --timeout=600s --for="jsonpath={.status.readyReplicas}=$(k get statefulset -o jsonpath='{.items[0].spec.replicas}')"
done > /dev/null
sleep 20
counters[cluster all]=$cgroup/cpuacct.usage
for subject; do
  find_counters
  k annotate statefulset --all stateful-guardian.io/hold=benchmark
done > /dev/null
sleep 25
measure without
for subject; do start_checks; done > /dev/null
# The scripts run twice before a monitor repeats their output.
sleep 75
execs=$(count_execs)
for _ in $(seq "$rounds"); do measure with; done

printf '| subject | without checks | with checks: mean (range of the rounds) | added |\n|---|---|---|---|\n'
for subject in "$@" cluster; do
  awk -v subject="$subject" -v rounds="$rounds" '
    $2 != subject { next }
    $1 == "without" { without[$3] = $4; next }
    { mean[$3] += $4 / rounds; if (!($3 in least) || $4 < least[$3]) least[$3] = $4; if ($4 > most[$3]) most[$3] = $4 }
    END {
      for (pod in mean) if (worst == "" || mean[pod] - without[pod] > mean[worst] - without[worst]) worst = pod
      printf "| %s | %.1f | %.1f (%.1f to %.1f) | %.1f |\n", subject, without[worst], mean[worst], least[worst], most[worst], mean[worst] - without[worst]
    }' "$T/rounds"
done
echo "$(($(count_execs) - execs)) execs have ended in $((rounds * seconds)) s, with $((${#counters[@]} - 1)) pods."
