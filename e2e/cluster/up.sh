#!/bin/bash
# up.sh [--basic]: starts the cluster and waits until it is usable. Packages, binaries, images and nodes are only installed or built where they are missing.
# With --basic, it has no metrics and no snapshots, whose programs take a while to compile. Without it, a cluster that is up gets them.
set -euo pipefail; NEW_CLUSTER=1 asked=() basic=${1:-}
for s in K8S_VERSION NODES NET POD_NET SVC_NET PROXY_MODE PROXY_SYNC NODE_GRACE MANAGED; do [ -z "${!s:-}" ] || asked+=("$s=${!s}"); done
. "$(dirname "$0")/env.sh"
unset NEW_CLUSTER
[ -z "$MANAGED" ] || basic=--basic                   # its volumes have no snapshots
need_root
[ -e /sys/fs/cgroup/cgroup.controllers ] || { [ -d /sys/fs/cgroup/freezer ] && [ -d /sys/fs/cgroup/memory ]; } ||
  die "no cgroups at /sys/fs/cgroup, neither version 2 nor memory and freezer of version 1. The tests run on any other cluster too: set KUBECONFIG"
[ -e /proc/sys/net/bridge ] || modprobe br_netfilter 2> /dev/null || die "the kernel's module br_netfilter is missing, which Services between pods need"
[[ $CLUSTER =~ ^[a-z]{1,8}$ ]] || die "CLUSTER=$CLUSTER: must be 1 to 8 lower-case letters, because interface names have at most 15 characters"
[[ $NODES =~ ^[1-9]$ ]] || die "NODES=$NODES: a number from 1 to 9"
for d in "$STATE" "$HERE" "$BIN" "$ADDONS" "$EXTRAS" "$IMAGES"; do
  case $d/ in /var/*|/run/*) die "$d: a node has its own /var and /run, so nothing it needs may live there: move the clone, or set STATE and CLUSTER_CACHE";; esac
done
alone "$CLUSTER"
refuse_foreign
holds=$(sed -n 's/^CLUSTER=//p' "$STATE/cluster.env" 2>/dev/null) || true
[ -z "$holds" ] || [ "$holds" = "$CLUSTER" ] || die "$STATE belongs to the cluster '$holds', not '$CLUSTER': set STATE too, or make cluster-down first"
use_it() { echo "export KUBECONFIG=$KUBECONFIG PATH=$BIN:\$PATH"; }
repair() {                                           # for nodes that a test killed or froze
  for ((n = 0; n < NODES; n++)); do
    if node_pid $n >/dev/null; then "$HERE/node-thaw.sh" $n; else "$HERE/node-start.sh" $n; say "node $n started again"; fi
  done
  for _ in $(seq 60); do "$HERE/status.sh" --quiet && return; sleep 1; done
  die "the cluster in $STATE is not whole: make cluster-status says more, make cluster-down ends it"
}
alive() {                                            # until_ok asks it each time, so that no wait is without end
  for ((i = 0; i < NODES; i++)); do node_pid $i >/dev/null || die "node $i died, see $STATE/node-$i/node.log"; done
  (( SECONDS < limit )) || die "not up after ${LIMIT:-240} s: see make cluster-status, $STATE/manifests.log and $STATE/node-*/var/log/components"
}
# The control plane runs as plain processes, so DNS, metrics and storage only need objects that point at node 0.
describe() {                                         # manifests...
  for m in "$@"; do
    echo ---; sed -e "s|@NODE0_IP@|$(node_ip 0)|g" -e "s|@DNS_IP@|$DNS_IP|g" -e "s|@CA@|$(base64 -w0 "$PKI/ca.crt")|g" "$HERE/manifests/$m.yaml"
  done | kubectl apply -f - >>"$STATE/manifests.log" 2>&1
}
has_csi() { [ -z "$MANAGED" ] && [ -x "$ADDONS/csi-hostpath" ]; }
# A cluster without the CSI driver has ten local volumes on each node. Each can be used once.
local_volumes() {
  local node number folder
  cat "$HERE/manifests/local-class.yaml"
  for ((node = 0; node < NODES; node++)); do for number in {0..9}; do
    folder=$STATE/volumes/local-$node-$number
    mkdir -p "$folder"
    sed -e "s|@NAME@|${folder##*/}|" -e "s|@FOLDER@|$folder|" -e "s|@NODE@|node-$node|" "$HERE/manifests/local-volume.yaml"
  done; done
}
extras() {
  touch "$STATE/extras"                              # node 0 starts their programs now
  until_ok kubectl apply -f "$EXTRAS/crd"            # VolumeSnapshot
  until_ok describe metrics snapshots
  touch "$STATE/has-extras"
}
if [ -e "$STATE/up" ] && [ -n "$(living_state)" ]; then
  for a in "${asked[@]}"; do
    grep -qxF "$a" "$STATE/cluster.env" || die "a cluster with other settings ($(grep "^${a%%=*}=" "$STATE/cluster.env"), not ${a#*=}) is up in $STATE: make cluster-down first"
  done
  . "$STATE/cluster.env"; "$HERE/status.sh" --quiet || repair
  if [ -z "$basic" ] && [ ! -e "$STATE/has-extras" ]; then
    has_csi || die "the cluster in $STATE is the demonstration's, and has no CSI driver: make demo-down first"
    K8S_VERSION=$K8S_VERSION EXTRAS=$EXTRAS "$HERE/build.sh" || exit
    limit=$((SECONDS + 60)); extras; say "metrics and snapshots"
  fi
  echo "up already: Kubernetes $K8S_VERSION in $STATE"; use_it; exit 0
fi
[ ! -e "$STATE" ] || [ -e "$STATE/cluster.env" ] || [ -z "$(ls -A "$STATE")" ] || die "$STATE is not empty and not of a cluster: set STATE to another directory"
"$HERE/down.sh" --remains || exit                    # of a cluster that died, or of an interrupted cluster-up
for n in "$NET.0/24" "$POD_NET.0.0/16" "$SVC_NET.0.0/16"; do
  used=$({ ip -4 route show table all match "$n"; ip -4 route show table all root "$n"; } | grep -v '^default' | sort -u | head -1) || true
  [ -z "$used" ] || die "addresses $n are in use on this machine ($used): set NET, POD_NET or SVC_NET"
done
# Three idle nodes took 263 MiB (images, etcd's preallocated log), about 90 each; the rest is for logs and the volumes of tests.
need_space "$STATE" $((NODES * 100 + 200)) "$NODES nodes"
warn_of_full_disk "$STATE"
"$HERE/install.sh" || exit; [ -z "$MANAGED" ] || "$HERE/install.sh" ipset || exit; say "Debian packages"
"$HERE/build.sh" $basic || exit; say "binaries"
"$HERE/images.sh" || exit; say "images"

started=${EPOCHREALTIME/[.,]/}; mkdir -p "$STATE"
for s in $SETTINGS; do printf '%s=%q\n' $s "${!s}"; done > "$STATE/cluster.env"
"$HERE/pki.sh"; say "certificates"
ip link add "$BRIDGE" type bridge
ip link set "$BRIDGE" alias "stateful-guardian $STATE"     # down.sh only removes a bridge with this alias
ip addr add "$HOST_IP/24" dev "$BRIDGE"
ip link set "$BRIDGE" up
# Where Docker or a firewall lets the machine forward nothing, the kernel applies that to what nodes send each other, too.
if iptables -w -S FORWARD 2>/dev/null | grep -qxF -- '-P FORWARD DROP'; then iptables -w -I $BETWEEN_NODES; fi
for ((n = 0; n < NODES; n++)); do "$HERE/node-start.sh" $n & done; wait
ip route add "$SVC_NET.0.0/16" via "$(node_ip 0)"    # the host reaches Services through node 0's kube-proxy
say "$NODES nodes boot"
limit=$((SECONDS + ${LIMIT:-240}))                   # 11 s is usual on two cores; 50 s was measured with seven other processes on each
until_ok api_ready; say "API server ready"

drivers() { [ "$(kubectl get csinode "node-$1" -o jsonpath='{.spec.drivers[*].name}' | wc -w)" = 2 ]; }
[ -n "$basic" ] || extras & described=$!
if has_csi; then
  until_ok describe dns storage
elif [ -n "$MANAGED" ]; then
  until_ok describe dns
else
  until_ok describe dns
  local_volumes > "$STATE/local-volumes.yaml"
  until_ok kubectl apply -f "$STATE/local-volumes.yaml"
fi
say "DNS and storage described"
for ((n = 0; n < NODES; n++)); do
  until_ok kubectl get node "node-$n"
  # A cloud or CNI controller would do this. Nothing here reads it, but programs under test may.
  kubectl patch node "node-$n" -p "{\"spec\":{\"podCIDR\":\"$POD_NET.$n.0/24\",\"podCIDRs\":[\"$POD_NET.$n.0/24\"]}}" >/dev/null
done
kubectl label node node-0 node-role.kubernetes.io/control-plane= >/dev/null    # a kubelet may not set this label itself
until kubectl wait --for=condition=Ready node --all --timeout=5s >/dev/null 2>&1; do alive; done; say "all nodes Ready"
until_ok kubectl get serviceaccount default
for ((n = 0; n < NODES; n++)); do ! has_csi || until_ok drivers "$n"; done; wait $described
[ -z "$MANAGED" ] || "$HERE/managed/add-ons.sh"
touch "$STATE/up"; say "up: Kubernetes $K8S_VERSION"
use_it
