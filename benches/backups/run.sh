#!/bin/bash
# run.sh [DATABASE...]: times a dump, its proof and its restore beside the database's own tools, on our own cluster.
#
# A DATABASE is one of the scripts in this folder. It runs as the example of its basic policy, with one pod. The own tools run in that pod
# through `kubectl exec`, with a plain file on this machine. They neither compress, encrypt nor check anything. The guardian uses a
# new restic repository on the local disk. Each load goes into a new server.
#
#   GUARDIAN  the command line tool, a release build
#   SHAPES    `rows` is MEGABYTES (2000) of text, and `tables` is TABLES (10000) tables or collections of one row each (default: both)
#   STEPS     what is timed after the dumps: `proof`, `restore`, both, which is the default, or `none`
#
# It prints a line of a Markdown table for each database and shape, in seconds.
# shellcheck disable=SC2154 # The script of the database sets the variables.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ $# -gt 0 ] || set -- postgres mysql mongodb redis etcd
# shellcheck disable=SC2034 # The scripts of the databases read them.
megabytes=${MEGABYTES:-2000} tables=${TABLES:-10000}
steps=${STEPS:-proof restore}
# shellcheck source=../repository.sh
. benches/repository.sh
stem=bench-backups-$$
servers=0
trap 'rm -r "$work"; kubectl delete namespace --selector "bench=$stem" --wait=false > /dev/null' EXIT

in_pod() { kubectl -n "$ns" exec -i "$database-0" -c "$database" -- "$@"; }

create_namespace() { kubectl create namespace "$1" && kubectl label namespace "$1" "bench=$stem"; }

# Replaces the server with an empty one, and waits until the files of the old one are gone.
new_server() {
  if [ "$servers" != 0 ]; then
    kubectl delete namespace --selector "bench=$stem" --wait=false
    kubectl -n "$ns" delete statefulsets,pods,persistentvolumeclaims --all --now --wait=false
  fi
  while kubectl get persistentvolumes -o jsonpath='{.items[*].spec.claimRef.namespace}' | grep -q "$stem"; do sleep 1; done
  ns=$stem-$((servers += 1))
  create_namespace "$ns"
  "$guardian" enable "$ns"
  kubectl -n "$ns" apply -f "examples/$database-basic/policy.yaml"
  sed "$single_member" "examples/$database-basic/statefulset.yaml" | kubectl -n "$ns" create --dry-run=client -o json -f - | jq '
    select(.kind == "StatefulSet").spec |= (.replicas = 1
      | .template.spec.containers[0].resources.limits.memory = "8Gi"
      | .volumeClaimTemplates[0].spec.resources.requests.storage = "20Gi")' | kubectl -n "$ns" apply -f -
  kubectl -n "$ns" wait --for=create "pod/$database-0" --timeout=2m
  kubectl -n "$ns" wait "pod/$database-0" --for='jsonpath={.metadata.labels.stateful-guardian\.io/role}' --timeout=5m
  kubectl -n "$ns" wait "pod/$database-0" --for=condition=Ready --timeout=5m
  await_login
} > /dev/null

# A proof needs the namespace and the Roles that come with the CronJobs.
prepare_proof() {
  create_namespace "$ns-jobs"
  kubectl -n "$ns-jobs" create secret generic restic --from-literal=RESTIC_REPOSITORY=/unused --from-literal=RESTIC_PASSWORD=unused
  "$guardian" backup schedule -n "$ns" "$database" --secret "$ns-jobs/restic" --skip-isolation-test |
    kubectl create --dry-run=client -o json -f - |
    jq --arg stem "$stem" 'select(.kind != "CronJob") | select(.kind == "Namespace").metadata.labels.bench = $stem' | kubectl apply -f -
} > /dev/null

# measure NAME COMMAND... stores the seconds of the command in `seconds`. Its messages go to standard error, each with its time.
measure() {
  sync
  local began=$EPOCHREALTIME line
  "${@:2}" 2>&1 | while IFS='' read -r line; do echo "$database $shape $1 $((${EPOCHREALTIME%.*} - ${began%.*})) s: $line"; done >&2
  seconds[$1]=$(awk -v from="$began" -v to="$EPOCHREALTIME" 'BEGIN { printf "%.1f", to - from }')
  echo "$database $shape $1: ${seconds[$1]} s" >&2
}

measure_shape() {
  local -A seconds=()
  new_repository
  new_server
  measure fill "fill_$shape"
  measure own-dump own_dump
  measure dump "$guardian" backup create -n "$ns" "$database"
  local original=$ns/$database
  if [[ $steps == *proof* ]]; then
    prepare_proof
    measure proof "$guardian" backup prove -n "$ns" "$database" --skip-isolation-test
  fi
  if [[ $steps == *restore* ]]; then
    # The tools of Redis and etcd load a file into a further server or folder, so they need no empty server.
    [ -n "${loads_beside:-}" ] || new_server
    measure own-load own_load
    new_server
    measure restore "$guardian" restore dump -n "$ns" "$database" --of "$original" --backup latest
  fi
  echo "| $database | $shape | ${seconds[dump]} | ${seconds[own-dump]} | ${seconds[restore]:-} | ${seconds[own-load]:-} | ${seconds[proof]:-} |"
}

printf '| database | shape | dump | own tools | restore | own tools | proof |\n|---|---|---|---|---|---|---|\n'
for database; do
  single_member='' loads_beside=''
  await_login() { :; }
  unset -f fill_tables
  # shellcheck source=/dev/null
  . "benches/backups/$database.sh"
  for shape in ${SHAPES:-rows tables}; do
    if declare -F "fill_$shape" > /dev/null; then measure_shape; fi
  done
done
