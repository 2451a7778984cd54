#!/bin/bash
# Times the commands that read many StatefulSets, beside `kubectl get`, on the cluster of KUBECONFIG. It then times `guard` for one running
# database, beside storing its policy with kubectl.
#
# The StatefulSets are guarded examples of PostgreSQL, MySQL and Redis, ten in each namespace. Their pods exist, but are never scheduled.
#
#   GUARDIAN  the command line tool, a release build
#   COUNTS    numbers of StatefulSets, in ascending order (default: 10 1000)
#   ROUNDS    runs of each command (default: 5)
#
# It prints a Markdown table with the median and the range of the seconds.
set -euo pipefail
cd "$(dirname "$0")/.."
guardian=${GUARDIAN:-guardian}
stem=bench-commands-$$
work=$(mktemp -d)
trap 'rm -r "$work"; [ -n "${KEEP:-}" ] || kubectl delete namespace --selector "bench=$stem" --wait=false > /dev/null' EXIT

create_namespace() {
  kubectl create namespace "$1"
  kubectl label namespace "$1" "bench=$stem"
  "$guardian" enable "$1"
} > /dev/null

# Prints ten renamed examples with their policies. The policies come first.
ten_databases() {
  local number examples=(postgres mysql redis) name
  for number in $(seq 0 9); do
    name=${examples[number % 3]}
    kubectl create --dry-run=client -o json -f "examples/$name-basic" | sed -E "
      s/(\"(name|app|serviceName|secretName|statefulset.kubernetes.io\/pod-name)\": \"|app: )$name/&$number/g"
  done | jq -s '{apiVersion: "v1", kind: "List", items: map(del(.metadata.namespace)
    | select(.kind == "Service").spec.clusterIP = "None"
    | select(.kind == "StatefulSet").spec |= (.replicas = 1 | .template.spec.schedulingGates = [{name: "bench"}]))
    | sort_by(.kind == "StatefulSet")}'
}

# measure NAME COMMAND... adds the seconds of one run to the file of that name. The exit code 3 only says that there are findings.
measure() {
  local began=$EPOCHREALTIME
  "${@:2}" > "$work/output" 2> "$work/errors" || [ $? = 3 ] || { cat "$work/errors" >&2; exit 1; }
  awk -v from="$began" -v to="$EPOCHREALTIME" 'BEGIN { print to - from }' >> "$work/seconds-$1"
}

report() { # count, names...
  local name
  for name in "${@:2}"; do
    sort -g "$work/seconds-$name" |
      awk -v row="$1 | $name" '{ v[NR] = $1 } END { printf "| %s | %.2f (%.2f to %.2f) |\n", row, v[int((NR + 1) / 2)], v[1], v[NR] }'
    rm "$work/seconds-$name"
  done
}

first_page() {
  local address
  coproc dashboard { exec "$guardian" dashboard -A; }
  read -r address <&"${dashboard[0]}"
  curl -fsS "$address"
  # shellcheck disable=SC2154 # coproc sets it.
  kill "$dashboard_PID"
  wait
}

measure_readers() {
  measure 'kubectl get' kubectl get statefulsets,pods,configmaps,services,persistentvolumeclaims -A -o json
  measure 'kubectl get, as a table' kubectl get statefulsets,pods -A
  measure scan "$guardian" scan
  measure status "$guardian" status -A
  measure dashboard first_page
  measure 'new for a namespace' "$guardian" new -n "$stem-0"
  measure 'new for a file' "$guardian" new -f "$work/all.json"
}

with_kubectl() {
  kubectl -n "$1" apply -f examples/postgres-basic/policy.yaml
  kubectl -n "$1" wait pod/postgres-0 --for='jsonpath={.metadata.labels.stateful-guardian\.io/role}=primary' --timeout=2m
}

measure_guarding() { # round
  local way
  for way in command kubectl; do
    create_namespace "$stem-$way-$1"
    kubectl -n "$stem-$way-$1" apply -f examples/postgres-basic/statefulset.yaml > /dev/null
  done
  for way in command kubectl; do kubectl -n "$stem-$way-$1" rollout status statefulset postgres --timeout=3m > /dev/null; done
  measure guard "$guardian" guard -n "$stem-command-$1" postgres --yes
  measure 'kubectl apply, until the role label' with_kubectl "$stem-kubectl-$1"
  kubectl delete namespace "$stem-command-$1" "$stem-kubectl-$1" --wait=false > /dev/null
}

printf '| StatefulSets | what | seconds |\n|---|---|---|\n'
for round in $(seq "${ROUNDS:-5}"); do measure_guarding "$round"; done
report 1 guard 'kubectl apply, until the role label'
ten_databases > "$work/ten.json"
namespaces=0
for count in ${COUNTS:-10 1000}; do
  for (( ; namespaces < count / 10; namespaces++)); do
    create_namespace "$stem-$namespaces"
    kubectl -n "$stem-$namespaces" create -f "$work/ten.json" > /dev/null 2>&1
  done
  jq --argjson last "$((namespaces - 1))" '.items |= [range(0; $last + 1) as $number | .[] | select(.kind != "ConfigMap")
    | .metadata.namespace = "shop-\($number)"]' "$work/ten.json" > "$work/all.json"
  kubectl -n "$stem-$((namespaces - 1))" wait --for=create pod/postgres9-0 --timeout=10m > /dev/null
  # The controller writes a ledger and a budget for each new StatefulSet.
  sleep 20
  for _ in $(seq "${ROUNDS:-5}"); do measure_readers; done
  report "$count" 'kubectl get' 'kubectl get, as a table' scan status dashboard 'new for a namespace' 'new for a file'
done
