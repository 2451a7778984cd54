#!/bin/bash
# update.sh [EXAMPLE...]: what a client sees while the databases of examples/ are updated, while the node of the primary is drained, and while its server is
# killed, on the cluster of KUBECONFIG: first with the StatefulSet's own update strategy, then guarded. Somebody writes all the time, one write after the other,
# each for at most 5 s. Prints the longest time without a successful write, and how many writes have failed; for MongoDB, whose client writes in the
# background, that number means nothing. GUARDIAN is the binary that opts the namespaces in.
# Each line is the median of ROUNDS (3), of INCIDENTS (update drain crash).
set -euo pipefail; cd "$(dirname "$0")/.."
[ $# -gt 0 ] || set -- redis-failover postgres etcd galera
rounds=${ROUNDS:-3} incidents=${INCIDENTS:-update drain crash} guardian=${GUARDIAN:-guardian} ns='' work=$(mktemp -d)
trap 'kubectl delete namespace $ns --ignore-not-found --wait=false > /dev/null; rm -rf "$work"' EXIT
k() { kubectl --namespace "$ns" "$@"; }

# A function for a shell in the image of the database: `put N` writes a number.
commands() {                                         # example
  case $1 in
    redis-failover) echo 'put() { timeout 5 redis-cli -h redis-primary set written "$1" | grep OK; }';;
    *) cat "engines/$1/tests/workload.sh";;
  esac
}
settled() {                                          # StatefulSet
  local end=$((SECONDS + 600))
  until k get statefulset "$1" -o json | jq -e '.status as $s | .spec.replicas as $n | $s.observedGeneration == .metadata.generation
      and $s.updatedReplicas == $n and $s.availableReplicas == $n and $s.currentRevision == $s.updateRevision' > /dev/null; do
    [ $SECONDS -lt $end ] || { echo "$1 is not updated within 10 minutes" >&2; k get pods >&2; exit 1; }
    sleep 0.5
  done
}
primary() { k get pods -l 'stateful-guardian.io/role in (primary, leader)' -o jsonpath='{.items[0].metadata.name}' 2> /dev/null || echo "$1-0"; }
of_pod() { k get pod "$1" -o jsonpath="{$2}"; }      # pod, path
# Has something happen to a StatefulSet, and returns when its consequences can be seen.
update() { k rollout restart statefulset "$1" > /dev/null; }
drain() {                                            # StatefulSet
  local pod node before; pod=$(primary "$1"); node=$(of_pod "$pod" .spec.nodeName) before=$(of_pod "$pod" .metadata.uid)
  kubectl drain "$node" --pod-selector="statefulset.kubernetes.io/pod-name=$pod" --delete-emptydir-data --timeout=5m > /dev/null 2>&1
  kubectl uncordon "$node" > /dev/null
  until now=$(of_pod "$pod" .metadata.uid 2> /dev/null) && [ "$now" != "$before" ]; do sleep 0.2; done
}
crash() {                                            # StatefulSet
  local pod id before restarts=.status.containerStatuses[0].restartCount; pod=$(primary "$1")
  id=$(of_pod "$pod" .status.containerStatuses[0].containerID) before=$(of_pod "$pod" "$restarts")
  # The first process of a PID namespace cannot be killed from inside it, so this pod uses the node's.
  k run kill --image=busybox:1.35 --restart=Never --overrides="{\"spec\": {\"nodeName\": \"$(of_pod "$pod" .spec.nodeName)\", \"hostPID\": true, \"containers\": [
    {\"name\": \"kill\", \"image\": \"busybox:1.35\", \"securityContext\": {\"privileged\": true},
     \"command\": [\"sh\", \"-c\", \"for p in /proc/[0-9]*; do grep -qs ${id#*//} \$p/cgroup && kill -9 \${p#/proc/}; done; true\"]}]}}" > /dev/null
  until [ "$(of_pod "$pod" "$restarts")" -gt "$before" ]; do sleep 0.2; done
  k delete pod kill --now > /dev/null
}
# Seconds of the longest pause between two successful writes of a log with timestamps, and the number of failures.
seen() {
  awk '{ split($1, t, /[T:Z]/); now = t[2] * 3600 + t[3] * 60 + t[4] }
    $2 == "failed" { failed++; next }
    before && now - before > gap { gap = now - before }
    { before = now }
    END { printf "%.1f %d\n", gap, failed }'
}

printf '%-16s%-10s%-10s%16s%16s\n' DATABASE STRATEGY INCIDENT 'LONGEST GAP' 'FAILED WRITES'
for example in "$@"; do
  commands=$(commands "$example")
  for strategy in own guarded; do
    ns=bench-update-$$-$strategy-$example
    kubectl create namespace "$ns" > /dev/null; "$guardian" enable "$ns" > /dev/null
    if [ $strategy = own ]; then sed '/^    update:/d' "examples/$example/policy.yaml"; else cat "examples/$example/policy.yaml"; fi | k apply -f - > /dev/null
    k apply -f "examples/$example/statefulset.yaml" > /dev/null
    set=$(k get statefulsets -o jsonpath='{.items[0].metadata.name}')
    image=$(k get statefulset "$set" -o jsonpath='{.spec.template.spec.containers[0].image}')
    k run writer --image="$image" --restart=Never --command -- sh -c \
      "$commands
      n=0; while :; do if put \$n > /dev/null 2>&1; then echo written; n=\$((n + 1)); else echo failed; fi; sleep 0.05; done" > /dev/null
    settled "$set"
    until k logs writer --tail=1 2> /dev/null | grep -q written; do sleep 0.5; done
    for incident in $incidents; do
      for ((round = 0; round < rounds; round++)); do
        since=$(date -u +%FT%T.%NZ)
        "$incident" "$set"
        settled "$set"
        until k logs writer --tail=1 | grep -q written; do sleep 0.5; done
        k logs writer --timestamps --since-time="$since" | seen
      done | sort -n > "$work/seen"
      awk -v d="$example" -v s=$strategy -v i="$incident" '{ gap[NR] = $1; failed[NR] = $2 } END { m = int((NR + 1) / 2)
        printf "%-16s%-10s%-10s%16s%16s\n", d, s, i, gap[m] " s (" gap[1] "–" gap[NR] ")", failed[m] }' "$work/seen"
    done
    kubectl delete namespace "$ns" --wait=false > /dev/null
  done
done
