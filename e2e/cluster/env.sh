# Settings and helpers, sourced by every script here. up.sh takes settings from the environment and writes them to
# $STATE/cluster.env; from then on every script uses those.
HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
CLONE=$(cd "$HERE/../.." && pwd)
SETTINGS="K8S_VERSION NODES CLUSTER NET POD_NET SVC_NET PROXY_MODE PROXY_SYNC NODE_GRACE MANAGED BIN ADDONS EXTRAS PROVIDER IMAGES"
STATE=$(realpath -m "${STATE:-$CLONE/.cluster}")     # everything that a running cluster stores on disk
CLUSTER_CACHE=$(realpath -m "${CLUSTER_CACHE:-${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/stateful-guardian/cluster}")
[ -n "${NEW_CLUSTER:-}" ] || [ ! -f "$STATE/cluster.env" ] || . "$STATE/cluster.env"

K8S_VERSION=${K8S_VERSION:-1.37.3}                   # a directory of kubernetes/
NODES=${NODES:-3}                                    # 1 to 9
CLUSTER=${CLUSTER:-guard}                            # prefix of interfaces, name of the cgroup: 8 letters at most
NET=${NET:-10.99.0}                                  # host .1, node N .(10+N), all on one bridge
POD_NET=${POD_NET:-10.244}                           # node N owns $POD_NET.N.0/24
SVC_NET=${SVC_NET:-10.96}                            # services: /16
PROXY_MODE=${PROXY_MODE:-iptables}                   # or nftables
PROXY_SYNC=${PROXY_SYNC:-1s}                         # kube-proxy's minSyncPeriod; this is its default
NODE_GRACE=${NODE_GRACE:-8s}                         # silence after which a node is NotReady (Kubernetes: 50s)
MANAGED=${MANAGED:-}                                 # 1: like the cluster of a provider, see managed/README.md

# Build directories are named by a digest of their sources and build commands, so a stale build is never used. The versions of installed packages
# must not count: up.sh needs the names before it installs any.
digest() { sha256sum | cut -c1-12; }
inputs() { { sed -n "/^build() /p; /^$1() /,/^}/p" "$HERE/build.sh"; shift; cat "$@" || true; } 2>/dev/null | digest; }
BIN=${BIN:-$CLUSTER_CACHE/$K8S_VERSION-$(inputs '\(compiled\|kubernetes\)' "$HERE/kubernetes/$K8S_VERSION"/go.*)${PACKAGED:+-packaged}}
ADDONS=${ADDONS:-$CLUSTER_CACHE/addons-$(inputs addons "$HERE"/addons/go.* "$HERE"/addons/*/*.go)${PACKAGED:+-packaged}}
EXTRAS=${EXTRAS:-$CLUSTER_CACHE/extras-$(inputs extras "$HERE"/addons/go.*)}
PROVIDER=${PROVIDER:-$CLUSTER_CACHE/provider-$(inputs provider "$HERE"/managed/go.* "$HERE"/managed/*/*.go)}
IMAGES=${IMAGES:-$CLUSTER_CACHE/images-$(cat "$HERE"/{archive,images}.sh | digest)}
FOLDERS=$HERE/../../engines
# Prints the folder of a database's image. What the images of a database's policies share is in tests/image/ of its full policy.
database() {                                         # engine, script
  echo "$CLUSTER_CACHE/database-$1-$({ cat "$HERE"/{archive,unstable}.sh "$FOLDERS/$1/tests/${2:-image.sh}" "$FOLDERS/${1%-basic}"/tests/image/* || true; } 2>/dev/null | digest)"
}

# Kubernetes 1.37 has the update strategy Recreate only with this flag.
FEATURES=$([[ $K8S_VERSION < 1.37 ]] || echo StatefulSetRecreateStrategy=true)
PKI=$STATE/pki
BRIDGE=$CLUSTER-br
HOST_IP=$NET.1
DNS_IP=$SVC_NET.0.10
BETWEEN_NODES="FORWARD -i $BRIDGE -o $BRIDGE -j ACCEPT"    # a firewall rule, see up.sh
API=https://$NET.10:6443
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then     # cgroup v2: one hierarchy, with processes only in its leaves
  CGROUPS=. FREEZER=/sys/fs/cgroup/$CLUSTER OWN=/system
else
  CGROUPS="cpu cpuacct cpuset memory devices freezer blkio pids systemd unified"  # hierarchies of cgroup v1, if mounted
  FREEZER=/sys/fs/cgroup/freezer/$CLUSTER OWN=
fi
export STATE CLUSTER_CACHE PATH="$BIN:$ADDONS:$EXTRAS:${MANAGED:+$PROVIDER:}$PATH:/usr/sbin:/sbin" KUBECONFIG=$STATE/admin.kubeconfig
export KUBECACHEDIR=$STATE/kubectl-cache             # else kubectl uses responses that it cached from an earlier cluster at this address

[[ $- != *e* ]] || trap 'echo "${0##*/}: line $LINENO failed: $BASH_COMMAND" >&2' ERR    # set -e alone would exit without a message
die() { echo "${0##*/}: $*" >&2; exit 1; }
need_root() { [ "$(id -u)" = 0 ] || die "must be root: it makes namespaces, mounts, cgroups and network interfaces"; }
node_ip() { echo "$NET.$((10 + $1))"; }
started=${EPOCHREALTIME/[.,]/}
say() { local us=$((${EPOCHREALTIME/[.,]/} - started)); printf '%4d.%02d s  %s\n' $((us / 1000000)) $((us % 1000000 / 10000)) "$*"; }

# Fails if fewer than MiB are free where DIRECTORY is or will be.
# Most volumes are folders on this disk, so the guardian reports it when it is nearly full.
warn_of_full_disk() {                                # directory
  local d=$1 used; until [ -d "$d" ]; do d=$(dirname "$d"); done
  used=$(df -P "$d" | awk 'NR == 2 { print $5 + 0 }')
  (( used < 70 )) || echo "Warning: the disk of $d is $used % full. From 75 % on, tests that expect no problem in guardian status can fail." >&2
}
need_space() {                                       # directory, MiB, purpose
  local d=$1 free; until [ -d "$d" ]; do d=$(dirname "$d"); done
  free=$(($(stat -f -c '%a * %S' "$d") / 1048576))
  (( free >= $2 )) || die "the disk of $d is nearly full: $free MiB free, $2 MiB needed for $3"
}

# Waits for the lock WHAT, which everybody on this machine with the same cache shares. The kernel releases it when its
# holder exits; node-start.sh closes it, because a node would keep it otherwise. Scripts called by the holder do not wait.
alone() {                                            # what
  local name=holds_${1//[^a-z]/_} fd
  [ -z "${!name:-}" ] || return 0
  mkdir -p "$CLUSTER_CACHE" && exec {fd}>>"$CLUSTER_CACHE/$1.lock" || die "cannot write to $CLUSTER_CACHE: set CLUSTER_CACHE"
  flock -n $fd || { echo "${0##*/}: another script is using '$1', waiting for it"; flock $fd; }
  export "$name=1"
}

# Every process of the cluster, pods included, is in the freezer cgroup of its node, so these lists never contain any other process.
cluster_pids() { find "$FREEZER" -name cgroup.procs -exec cat {} + 2>/dev/null; }
node_pids() { find "$FREEZER/node-$1" -name cgroup.procs -exec cat {} + 2>/dev/null; }
# Prints the host's PID of node N's PID 1. Fails if the node is not running, or if another process has that PID by now.
node_pid() {
  local p; p=$(cat "$STATE/node-$1/pid" 2>/dev/null) && grep -qE "(freezer|^0:):/$CLUSTER/node-$1$OWN\$" "/proc/$p/cgroup" 2>/dev/null && echo "$p"
}
# Prints the STATE of the running cluster with this name, whoever started it. The nodes have it in their environment.
living_state() {
  local p s; for p in $(cat "$FREEZER"/node-*$OWN/cgroup.procs 2>/dev/null); do
    s=$(tr '\0' '\n' < "/proc/$p/environ" 2>/dev/null | sed -n 's/^STATE=//p') && [ -n "$s" ] && { echo "$s"; return; }
  done
}
# Suspends all processes of a cgroup and those below it, or lets them go on. A frozen process does not even die.
freeze() { if [ -n "$OWN" ]; then echo 1 > "$1/cgroup.freeze"; else echo FROZEN > "$1/freezer.state"; fi; }
thaw() { if [ -n "$OWN" ]; then echo 0 > "$1/cgroup.freeze"; else echo THAWED > "$1/freezer.state"; fi; }
is_frozen() { grep -qsE '^(FROZEN|frozen 1)' "$1/freezer.state" "$1/cgroup.events"; }
# The cgroup of node N in each hierarchy. Those from before a kill are removed first, as by a reboot.
make_cgroups() {                                     # node
  local h c d
  for h in $CGROUPS; do
    c=/sys/fs/cgroup/$h; [ -d "$c" ] || continue
    [ ! -d "$c/$CLUSTER/node-$1" ] || find "$c/$CLUSTER/node-$1" -mindepth 1 -depth -type d -exec rmdir {} + 2>/dev/null || true
    mkdir -p "$c/$CLUSTER/node-$1"
    case $h in
      cpuset) for d in "$CLUSTER" "$CLUSTER/node-$1"; do                  # a new cpuset is empty and accepts no process
        cat "$c/cpuset.cpus" > "$c/$d/cpuset.cpus"; cat "$c/cpuset.mems" > "$c/$d/cpuset.mems"; done;;
      .) for d in . "$CLUSTER" "$CLUSTER/node-$1"; do                     # the kubelet wants every controller that there is
        sed 's/[a-z]\+/+&/g' "$c/$d/cgroup.controllers" > "$c/$d/cgroup.subtree_control"; done
        mkdir "$c/$CLUSTER/node-$1$OWN";;
    esac
  done
}
refuse_foreign() {
  local s; s=$(living_state)
  [ -z "$s" ] || [ "$s" = "$STATE" ] || die "a living cluster '$CLUSTER' belongs to STATE=$s. Take it down with STATE=$s $HERE/down.sh, or bring another up beside it with STATE, CLUSTER, NET, POD_NET and SVC_NET of its own"
}
# A kubelet can start once the API server answers at all. Controllers need it to be ready: otherwise RBAC refuses them, and they exit.
api_answers() { curl -s -o /dev/null --cacert "$PKI/ca.crt" "$API/version"; }
api_ready() { curl -sf -o /dev/null --cacert "$PKI/ca.crt" "$API/readyz"; }
# Whether the owner of certificate NAME may read PATH. Components use this to wait for their CRDs and RBAC instead of crashing.
api_gives() { curl -sf -o /dev/null --cacert "$PKI/ca.crt" --cert "$PKI/$1.crt" --key "$PKI/$1.key" "$API$2"; }
# Runs a command until it succeeds, and rests for five times as long as it took: on a slow machine, the questions of all components at once would keep
# the API server from ever being ready.
until_ok() {
  local since rest
  until since=${EPOCHREALTIME/[.,]/}; "$@" >/dev/null 2>&1; do
    alive; rest=$(( (${EPOCHREALTIME/[.,]/} - since) / 200 )); rest=$(( rest < 100 ? 100 : rest > 9999 ? 9999 : rest ))
    sleep "$((rest / 1000)).$(printf %03d $((rest % 1000)))"
  done
}
alive() { :; }                                       # whoever waits with until_ok can end it here
