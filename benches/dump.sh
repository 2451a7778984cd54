#!/bin/bash
# Measures how fast a dump leaves a pod through `guardian run` and through `kubectl exec`, and how much memory that takes.
# Both run the same command, which repeats 10 MB of random bytes, so that no database limits them. They take turns, and `wc` counts what arrives.
#
#   GUARDIAN  the command line tool, a release build
#   SIZES     sizes of the dumps in MB, multiples of 10 (default: 1000 10000)
#   ROUNDS    runs for each size and client (default: 5)
#
# Prints a Markdown table with the median and the range. Memory is the peak resident set size. Fails if `guardian run` loses a byte.
set -euo pipefail
guardian=${GUARDIAN:-guardian} sizes=${SIZES:-1000 10000} rounds=${ROUNDS:-5} ns=guardian-bench-dump-$$
[ -x /usr/bin/time ] || { echo "GNU time is missing: install the package 'time'" >&2; exit 1; }
work=$(mktemp -d)
trap 'rm -r "$work"; kubectl delete namespace "$ns" --wait=false > /dev/null' EXIT
kubectl create namespace "$ns" > /dev/null
"$guardian" enable "$ns" > /dev/null

kubectl -n "$ns" apply -f - > /dev/null <<'MANIFESTS'
apiVersion: v1
kind: ConfigMap
metadata: {name: app, labels: {stateful-guardian.io/policy: "true"}}
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    tasks:
      dump: {command: [sh, /data/dump.sh], timeout: 1h}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: app}
spec:
  serviceName: app
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec:
      volumes: [{name: data, emptyDir: {}}]
      containers:
      - name: app
        image: busybox:1.35
        command: [sh, -c, "trap 'exit 0' TERM; sleep 86400 & wait"]
        volumeMounts: [{name: data, mountPath: /data}]
MANIFESTS
kubectl -n "$ns" rollout status statefulset app --timeout=180s > /dev/null
in_pod() { kubectl -n "$ns" exec -i app-0 -c app -- sh -ec "$1"; }
in_pod 'head -c 10000000 /dev/urandom > /data/block; cat > /data/dump.sh' <<'SCRIPT'
for _ in $(seq "$(cat /data/blocks)"); do dd if=/data/block bs=64k 2> /dev/null; done
# With `guardian run`, the parent process is the runner. With `kubectl exec`, there is none in the container.
if [ "$PPID" != 0 ]; then grep VmHWM "/proc/$PPID/status" >&2; fi
SCRIPT

# measure CLIENT MEGABYTES COMMAND...: runs one dump, and adds a line to the results: MB/s, MiB of the client, MiB of the runner, missing bytes.
measure() {
  local client=$1 size=$2 bytes runner
  shift 2
  if ! bytes=$(/usr/bin/time -q -f '%e %M' -o "$work/time" "$@" 2> "$work/stderr" | wc -c) || [ "$bytes" != "${size}000000" ]; then
    echo "$client failed after $bytes of ${size}000000 bytes: $(cat "$work/stderr")" >&2
    [ "$client" = 'kubectl exec' ] || exit 1
  fi
  runner=$(awk '/^VmHWM/ { print $2 }' "$work/stderr")
  awk -v bytes="$bytes" -v size="$size" -v runner="${runner:-0}" \
    '{ print bytes / 1e6 / $1, $2 / 1024, runner / 1024, size * 1e6 - bytes }' "$work/time" >> "$work/$client-$size"
}

# summary FILE COLUMN: the median and the range.
summary() {
  cut -d ' ' -f "$2" "$1" | sort -g | awk '{ v[NR] = $1 } END {
    if (v[NR] == 0) printf "-"; else printf "%.1f (%.1f to %.1f)", (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2, v[1], v[NR] }'
}

echo '| dump | client | MB/s | memory of the client, MiB | memory of the runner, MiB | complete |'
echo '|---|---|---|---|---|---|'
for size in $sizes; do
  in_pod "echo $((size / 10)) > /data/blocks" < /dev/null
  for _ in $(seq "$rounds"); do
    measure 'kubectl exec' "$size" kubectl -n "$ns" exec app-0 -c app -- sh /data/dump.sh
    measure 'guardian run' "$size" "$guardian" run -n "$ns" app dump
  done
  for client in 'kubectl exec' 'guardian run'; do
    results=$work/$client-$size
    echo "| $size MB | \`$client\` | $(summary "$results" 1) | $(summary "$results" 2) | $(summary "$results" 3) | $(grep -c ' 0$' "$results") of $rounds |"
  done
done
