#!/bin/bash
# The demonstration, in two minutes: a running Redis is scanned, the guardian guards it without a restart, and a killed server rejoins.
# It runs on your cluster or on a new one on this machine: demo/cluster.sh says how it is chosen, demo/load.sh how the image gets there.
# GUARDIAN=FILE uses a program that is built already.
set -euo pipefail; cd "$(dirname "$0")/.."
export CARGO_INCREMENTAL=0                           # everything is compiled once, so that it would only cost time

if [ -t 1 ]; then bold=$'\e[1m' dim=$'\e[2m' red=$'\e[31m' green=$'\e[32m' off=$'\e[0m'; else bold='' dim='' red='' green='' off=''; fi
now() { echo "${EPOCHREALTIME/[.,]/}"; }
seconds() { printf '%d.%d s' $(($1 / 1000000)) $(($1 % 1000000 / 100000)); }
begun=$(now) last=$begun step='' hint=''
took() { [ -z "$step" ] || printf '%s(%s)%s\n' "$dim" "$(seconds $(($(now) - last)))" "$off"; last=$(now); }
step() { took; step=$1 hint=$2; printf '\n%s%s%s\n' "$bold" "$step" "$off"; }             # what is done, and what to look at if it fails
# `|| return`: bash would end the script inside of a function without calling the trap below.
run() { printf '%s$ %s%s\n' "$dim" "$*" "$off"; "$@" || return; }
guardian() { "$program" "$@"; }
failed() { printf '\n%sfailed: %s%s\n%s\n' "$red" "$step" "$off" "look at: $hint" >&2; }
trap failed ERR
. e2e/demo/cluster.sh
find_guardian() { there=$(kubectl -n stateful-guardian get deployment guardian-webhook -o name --ignore-not-found) || return; }
# Shows the progress of the build in the background until it ends.
await_build() {
  echo "Waiting for cargo, which compiles the dependencies, the guardian and then its runner. The first time, that takes several minutes."
  tail --lines=1 --follow --pid="$building" "$build_log"
  wait "$building"
}

if users_cluster; then
  ours=''
  step "Your cluster: context $context" "kubectl --context $context get nodes"
  run kubectl get nodes
  [ -n "$(kubectl get storageclass -o jsonpath='{.items[?(@.metadata.annotations.storageclass\.kubernetes\.io/is-default-class=="true")].metadata.name}')" ] ||
    refuse "This cluster has no default StorageClass, and the databases need volumes."
  find_guardian
  home=$(kubectl get mutatingwebhookconfiguration stateful-guardian --ignore-not-found \
    -o jsonpath='{.webhooks[0].clientConfig.service.namespace}')
  [ "${home:-stateful-guardian}" = stateful-guardian ] ||
    refuse "The guardian is installed in the namespace $home of this cluster, and the demonstration would replace it."
  [ -n "$there" ] || noted installed || ! kubectl get namespace stateful-guardian > /dev/null 2>&1 ||
    refuse "The namespace stateful-guardian is left from an earlier installation. make demo-down would delete it, with its approvals."
  [ -n "$there" ] || e2e/demo/load.sh > /dev/null || exit              # before a build that takes minutes
  begin_record "the cluster of context $context"
else
  ours=yes
  can_make_cluster
  begin_record "the Kubernetes on this machine"
  step "Start a Kubernetes cluster with three nodes on this machine" "the messages above, and make cluster-status"
  # The first time, Kubernetes is downloaded for minutes, which leaves the processors idle. What fails here fails again below, with its messages.
  build_log=$(mktemp)
  trap 'rm -f "$build_log"' EXIT
  echo "Meanwhile, the guardian is compiled in the background."
  nice -n 19 make --no-print-directory -f e2e/cluster.mk image PROFILE=dev > "$build_log" 2>&1 & building=$!
  e2e/cluster/status.sh --quiet > /dev/null 2>&1 || note cluster yes
  if are_packages_sooner; then K8S_VERSION=1.34.3 PACKAGED=1 e2e/cluster/up.sh --basic; else e2e/cluster/up.sh --basic; fi
  eval "$(. e2e/cluster/env.sh; printf 'export KUBECONFIG=%q KUBECACHEDIR=%q PATH=%q' "$KUBECONFIG" "$KUBECACHEDIR" "$PATH")"
fi
note KUBECONFIG "$KUBECONFIG"; note PATH "$PATH"

find_guardian
[ -n "$there" ] || note installed yes
step "Build the guardian" "the messages above"
if [ -z "$ours" ] && ! noted installed; then
  [ -n "${GUARDIAN:-}" ] || cargo build --locked --workspace --bin guardian
  program=${GUARDIAN:-$(make -s -f e2e/cluster.mk bin)/debug/guardian} image=''
else
  { [ -n "$ours" ] && await_build; } || make --no-print-directory -f e2e/cluster.mk image PROFILE=dev
  built=${CARGO_TARGET_DIR:-target}/image; program=$built/guardian
  image=$(e2e/demo/load.sh "$built/stateful-guardian.tar")
fi

step "Start a Redis with two pods, as a chart would, and write a key" "kubectl -n demo get events"
if kubectl get namespace demo > /dev/null 2>&1; then
  [ "$(kubectl get namespace demo -o jsonpath='{.metadata.labels.stateful-guardian\.io/demo}')" = true ] ||
    { hint="the namespace demo exists, but no earlier demo has created it: use another cluster"; false; }
  kubectl delete namespace demo --timeout=120s > /dev/null                                               # left by an earlier demo
fi
note namespace demo
run kubectl create namespace demo
# The last label lets the pod run that kills the server, where a cluster forbids privileged pods by default.
kubectl label namespace demo stateful-guardian.io/demo=true pod-security.kubernetes.io/enforce=privileged > /dev/null
run kubectl -n demo apply -f examples/redis-basic/statefulset.yaml
run kubectl -n demo rollout status statefulset redis --timeout=300s
redis() { kubectl -n demo exec "$1" -c redis -- env REDISCLI_AUTH=change-me redis-cli "${@:2}" | tr -d '\r'; }
linked() { [[ $(redis redis-1 info replication) == *master_link_status:up* ]]; }
wait_until() { for _ in $(seq 400); do ! "$@" || return 0; sleep 0.5; done; return 1; }
wait_until linked
run redis redis-0 set greeting "written before the guardian came"

step "1. Scan it. This needs no installation, and changes nothing" "kubectl -n demo get pods"
run guardian scan -n demo --exec --fail-on never

step "2. Install the guardian" "the messages above; kubectl -n stateful-guardian get pods"
if [ -n "$image" ]; then
  echo "$dim\$ guardian install --image $image | kubectl apply -f -$off"
  guardian install --image "$image" | kubectl apply -f - > /dev/null
  e2e/await-guardian.sh "$built/stateful-guardian.tar"
else
  echo "It is already installed."
  e2e/await-guardian.sh
fi
run kubectl -n stateful-guardian get pods

step "3. Guard the database. No pod restarts" "guardian status -n demo redis"
kubectl get priorityclass stateful-guardian-database > /dev/null 2>&1 || note class stateful-guardian-database
containers() { kubectl -n demo get pods -l app=redis -o jsonpath='{..containerID}'; }
unguarded=$(containers)
run guardian guard -n demo redis --yes
run kubectl -n demo get pods -L stateful-guardian.io/role
[ -n "$unguarded" ]
[ "$(containers)" = "$unguarded" ]

step "Your next rollout is a guarded update: the replica goes first, and the primary waits until it has caught up" "guardian status -n demo redis"
run kubectl -n demo rollout restart statefulset redis
run guardian update wait -n demo redis

step "What the webhook has added to the StatefulSet, and its line in the audit trail" "guardian explain -n demo redis"
columns='INIT:..initContainers[*].name,PRIORITY:..priorityClassName,VOLUMES:..template.spec.volumes[*].name'
run kubectl -n demo get statefulset redis -o custom-columns="$columns"
echo "$dim\$ guardian audit -n demo --reason Injected | tail -n 1$off"
guardian audit -n demo --reason Injected 2> /dev/null | tail -n 1 | grep patched

step "Kill the replica redis-1 with SIGKILL" "kubectl -n demo describe pod kill redis-1"
rejoins() { guardian history -n demo redis 2> /dev/null | grep -cE 'redis-1 .* rejoin +[0-9]+ +Succeeded' || true; }
has_rejoined() { [ "$(rejoins)" -gt "$before" ]; }
before=$(rejoins)
id=$(kubectl -n demo get pod redis-1 -o jsonpath='{.status.containerStatuses[0].containerID}'); id=${id#*//}
restarts=$(kubectl -n demo get pod redis-1 -o jsonpath='{.status.containerStatuses[0].restartCount}')
node=$(kubectl -n demo get pod redis-1 -o jsonpath='{.spec.nodeName}')
# The first process of a PID namespace cannot be killed from inside it, so this pod uses the node's.
kubectl -n demo apply -f - > /dev/null <<POD
apiVersion: v1
kind: Pod
metadata: {name: kill}
spec:
  nodeName: $node
  hostPID: true
  restartPolicy: Never
  containers:
  - name: kill
    image: busybox:1.35
    command: [sh, -c, 'for p in /proc/[0-9]*; do grep -qs $id \$p/cgroup && kill -9 \${p#/proc/} && echo killed process \${p#/proc/}; done']
    securityContext: {privileged: true}
POD
kubectl -n demo wait pod redis-1 --timeout=180s > /dev/null --for=jsonpath='{.status.containerStatuses[0].restartCount}'=$((restarts + 1))
kubectl -n demo logs kill; kubectl -n demo delete pod kill --now > /dev/null
run kubectl -n demo get pods

step "The controller notices the crash, and runs the policy's rejoin hook" "kubectl -n stateful-guardian logs -l app.kubernetes.io/name=guardian-controller"
wait_until has_rejoined
run guardian history -n demo redis

step "The pod replicates again, and has the key" "kubectl -n demo logs redis-1 -c redis"
linked
run redis redis-1 get greeting
[ "$(redis redis-1 get greeting)" = "written before the guardian came" ]

step "The state of the database" "guardian check"
run guardian status -n demo redis

step "Done in $(seconds $(($(now) - begun)))" ""
cat <<NEXT
Try next:
  export KUBECONFIG=$KUBECONFIG${ours:+ PATH=${PATH%%:*}:\$PATH}
  kubectl -n demo delete pod redis-0                  # a planned stop: preStop runs first
  kubectl -n demo edit configmap redis-policy         # an invalid policy is rejected, with line and column
  $program history -n demo redis
  $program dashboard -n demo
  make demo-down                                      # removes everything that the demo created
NEXT
