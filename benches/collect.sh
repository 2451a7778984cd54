#!/bin/bash
# collect.sh [PODS] [SECONDS]: measures what polling pods for their role costs, in CPU of the whole test cluster (nodes, API server, controller,
# pods) with the guardian installed: without polling, with a new exec each time, over kept connections, and with an agent in each pod.
# `each` is the processor time of one query; `rss` counts shared pages in each process. An idle cluster varies by more than agents cost, so compare the lines of
# agents with each other. A second line says which programs use the time. That of runc and of the runner counts for the shim that has started them.
set -euo pipefail; cd "$(dirname "$0")/.."
. e2e/cluster/env.sh
pods=${1:-30} seconds=${2:-60} ns=guardian-bench-collect-$$ guardian=$(make -s -f e2e/cluster.mk bin)/debug/guardian
cpu=/sys/fs/cgroup/cpuacct/$CLUSTER/cpuacct.usage
[ -r "$cpu" ] || die "our own cluster is not up: make cluster-up"
trap 'kubectl delete namespace $ns --wait=false > /dev/null' EXIT
kubectl create namespace "$ns" > /dev/null; "$guardian" enable "$ns" > /dev/null

policy() {                                           # policy INTERVAL [COLLECT]: no role is polled if INTERVAL is empty
  local role='' collect=${2:-exec}; [ -z "$1" ] || role="role: {command: [echo, primary], every: $1}"
  kubectl -n "$ns" apply -f - > /dev/null <<POLICY
apiVersion: v1
kind: ConfigMap
metadata: {name: app, labels: {stateful-guardian.io/policy: "true"}}
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    collect: $collect
    $role
POLICY
}
policy ''
kubectl -n "$ns" apply -f - > /dev/null <<SET
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: app}
spec:
  serviceName: app
  replicas: $pods
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: app}}
  template:
    metadata: {labels: {app: app}}
    spec:
      containers:
      - name: app
        image: busybox:1.35
        command: [sh, -c, "trap 'exit 0' TERM; sleep 86400 & wait"]
        resources: {requests: {cpu: 5m, memory: 16Mi}}
SET
kubectl -n "$ns" rollout status statefulset app --timeout=180s > /dev/null

# The resident memory of the cluster's processes in MiB: API server, kubelets, containerd and so on, and everything in pods.
memory() { for p in $(cluster_pids); do awk '/^VmRSS/ { print $2 }' "/proc/$p/status" 2>/dev/null; done | awk '{ sum += $1 } END { printf "%d", sum / 1024 }'; }
# The clock ticks of each program and of its ended children so far.
ticks() { for p in $(cluster_pids); do cat "/proc/$p/stat" 2> /dev/null || true; done | awk '{ print $2, $14 + $15 + $16 + $17 }'; }
measure() {                                          # measure NAME INTERVAL: the seconds between two polls of a pod
  local before after programs; sleep 15              # until the change has taken effect
  programs=$(ticks); before=$(cat "$cpu"); sleep "$seconds"; after=$(cat "$cpu")
  programs=$(awk -v s="$seconds" 'NR == FNR { used[$1] -= $2; next } { used[$1] += $2 }
    END { for (name in used) if (used[name] * 10 / s >= 2) printf "%.0fms/s %s\n", used[name] * 10 / s, name }' <(echo "$programs") <(ticks) | sort -rn)
  awk -v what="$1" -v every="$2" -v pods="$pods" -v ns=$((after - before)) -v s="$seconds" -v idle="${idle:-0}" -v mib="$(memory)" 'BEGIN {
    ms = ns / 1e6 / s
    printf "collect/%s pods=%d cluster=%.0fms/s", what, pods, ms
    if (every) printf " asked=%.1f/s each=%.1fms", pods / every, (ms - idle) / (pods / every)
    printf " rss=%dMiB\n", mib }'
  echo "  ${programs//$'\n'/, }"
  idle=${idle:-$(((after - before) / 1000000 / seconds))}
}
labelled() { [ "$(kubectl -n "$ns" get pods -l stateful-guardian.io/role=primary -o name | wc -l)" = "$pods" ]; }
measure idle 0
policy 10s
until labelled; do sleep 1; done
measure exec 10
policy 5s
measure kept 5
policy 1s
measure kept 1
# The agent is a sidecar in each pod, which changes the template. First its cost without polling.
policy '' agent
kubectl -n "$ns" rollout restart statefulset app > /dev/null
kubectl -n "$ns" rollout status statefulset app --timeout=600s > /dev/null
idle=; measure agent-idle 0
policy 10s agent
until labelled; do sleep 1; done
measure agent 10
policy 5s agent
measure agent 5
policy 1s agent
measure agent 1
