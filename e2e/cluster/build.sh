#!/bin/bash
# build.sh [--basic]: builds $BIN (Kubernetes and etcd), $ADDONS (what no cluster can do without) and $EXTRAS (metrics, snapshots and fake nodes; not with
# --basic) where they are missing, from Go modules. Without cgo, the binaries run anywhere. There are two modules, because the add-ons would raise the
# versions of dependencies that Kubernetes was released with. The add-ons take the versions that it has, as far as both need the same.
#
# The programs of Kubernetes are only compiled if there is no faster way to them:
# - K8S_RELEASES=PLACE takes them from there, a folder or an address with the layout of Kubernetes' own releases, vVERSION/bin/linux/amd64/kubelet and
#   beside it kubelet.sha256.
# - micromamba, where it is installed, takes them from conda-forge, which has packages of some versions.
# With PACKAGED=1, etcd, CoreDNS and the CNI plugins also come from there. They are older than those that the tests use. The CSI driver is left out
# then, so that nothing is compiled.
set -euo pipefail; NEW_CLUSTER=1; . "$(dirname "$0")/env.sh"
[ ! -d "$BIN" ] || [ ! -d "$ADDONS" ] || { [ "${1:-}" != --basic ] && [ ! -d "$EXTRAS" ]; } || { [ -n "$MANAGED" ] && [ ! -d "$PROVIDER" ]; } || exit 0
v=$K8S_VERSION; module=$HERE/kubernetes/$v
[ -f "$module/go.sum" ] || die "no Kubernetes $v: there is $(cd "$HERE/kubernetes" && echo [0-9]*). kubernetes/generate.sh $v makes another"
command -v go >/dev/null || die "Go is missing (command go, 1.27 or newer): it builds Kubernetes $v"
# The binaries take 0.9 GB. Besides, Go's caches grow by 2.8 GB of compiled packages and 1.0 GB of modules if they are empty.
need_space "$CLUSTER_CACHE" 1000 "the binaries"
have=$({ du -smc "$(go env GOCACHE)" "$(go env GOMODCACHE)" 2>/dev/null || true; } | tail -1 | cut -f1)   # they may not exist yet
need_space "$(go env GOCACHE)" $((have < 3500 ? 4000 - have : 500)) "Go to build"
alone build
export CGO_ENABLED=0
# Without inlining and debug information, Kubernetes compiles in two thirds of the time, which is most of what a first test run takes. With -trimpath,
# the add-ons would compile again what Kubernetes has compiled for them: it makes packages of a replaced module different (addons/share.sh).
build() { go build -buildvcs=false -gcflags="all=-l -dwarf=false" "$@"; }

older_package() { [ -n "${PACKAGED:-}" ] && "$HERE/packaged.sh" "$@"; }

programs="kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy kubectl"
released() {                                         # directory
  local from=$K8S_RELEASES p sum
  case $from in *://*) ;; *) from=file://$(realpath "$from");; esac
  from=$from/v$v/bin/linux/$(go env GOARCH)
  for p in $programs; do
    curl -fsSL --retry 3 -o "$1/$p" "$from/$p" && sum=$(curl -fsSL --retry 3 "$from/$p.sha256") || die "K8S_RELEASES: $from has no $p with its checksum $p.sha256"
    sha256sum --quiet --check <<< "${sum%% *}  $1/$p" || die "K8S_RELEASES: $from/$p differs from its checksum"
    chmod 755 "$1/$p"
  done
}
compiled() {                                         # directory
  local stamp="-s -w" minor=${v#*.} p
  for p in k8s.io/component-base/version k8s.io/client-go/pkg/version; do    # else every component says v0.0.0-master, and kubectl warns of skew
    stamp+=" -X $p.gitVersion=v$v -X $p.gitMajor=${v%%.*} -X $p.gitMinor=${minor%%.*} -X $p.gitTreeState=clean -X $p.gitCommit=module -X $p.buildDate=1970-01-01T00:00:00Z"
  done
  build -ldflags="$stamp" -o "$1/" ${programs//kube/k8s.io\/kubernetes\/cmd\/kube}
}
kubernetes() {                                       # directory
  local out=$1; cd "$module"
  if [ -n "${K8S_RELEASES:-}" ]; then released "$out"; else "$HERE/packaged.sh" "$out" "$programs" kubernetes-{server,node,client}="$v" || compiled "$out"; fi
  older_package "$out" etcd etcd=3.4.16 || build -ldflags="-s -w" -o "$out/etcd" go.etcd.io/etcd/server/v3
  install -m644 "$(go mod download -json k8s.io/kubernetes | jq -r .Dir)/build/pause/linux/pause.c" "$out/pause.c"
}
addons() {                                           # directory
  local out=$1; cd "$HERE/addons"; mkdir "$out/cni"
  [ -n "${PACKAGED:-}" ] || build -ldflags="-s -w" -o "$out/" ./csi-hostpath
  older_package "$out" coredns coredns=1.8.4 || build -ldflags="-s -w" -o "$out/" ./coredns
  older_package "$out/cni" "$(echo ../lib/cni/{bridge,loopback,host-local,portmap})" cni-plugins=1.3.0 ||
    build -ldflags="-s -w" -o "$out/cni/" github.com/containernetworking/plugins/plugins/{main/bridge,main/loopback,ipam/host-local,meta/portmap}
}
extras() {                                           # directory
  local out=$1 snapshotter=github.com/kubernetes-csi/external-snapshotter stages f; cd "$HERE/addons"; mkdir "$out/crd"
  build -ldflags="-s -w" -o "$out/" $snapshotter/v8/cmd/{snapshot-controller,csi-snapshotter} \
    sigs.k8s.io/metrics-server/cmd/metrics-server sigs.k8s.io/kwok/cmd/kwok
  install -m644 "$(go list -m -f '{{.Dir}}' $snapshotter/client/v8)"/config/crd/*snapshot.storage.k8s.io_*.yaml "$out/crd/"
  stages=$(go list -m -f '{{.Dir}}' sigs.k8s.io/kwok)/kustomize/stage        # how fake nodes and pods behave
  for f in "$stages"/{node/fast,node/heartbeat-with-lease,pod/fast}/*-*.yaml; do echo ---; cat "$f"; done > "$out/kwok-stages.yaml"
}
provider() {                                         # directory
  local out=$1 containerd=github.com/containerd/containerd/v2/cmd konnectivity=sigs.k8s.io/apiserver-network-proxy/cmd; cd "$HERE/managed"
  build -ldflags="-s -w" -tags no_btrfs,no_devmapper,no_zfs,no_tracing -o "$out/" $containerd/{containerd,containerd-shim-runc-v2,ctr} \
    $konnectivity/{server,agent} github.com/rancher/local-path-provisioner ./network-policies
  mv "$out/server" "$out/konnectivity-server"; mv "$out/agent" "$out/konnectivity-agent"
}
no_downloads() {                                     # hundreds of modules take one line, and only on a terminal
  local line; while IFS= read -r line; do
    case $line in "go: downloading "*) [ ! -t 2 ] || printf '\r\e[K%s' "$line";; *) echo "$line";; esac
  done; [ ! -t 2 ] || printf '\r\e[K'
}
whole() {                                            # function, directory: only a complete build gets the final name
  [ ! -d "$2" ] || return 0
  say "building ${2##*/}: up to 10 minutes on two cores"
  rm -rf "$2.partial"; mkdir -p "$2.partial"; "$1" "$2.partial" 2> >(no_downloads >&2); mv "$2.partial" "$2"; say "built $2, $(du -sm "$2" | cut -f1) MB"
}
whole kubernetes "$BIN"
whole addons "$ADDONS"
[ "${1:-}" = --basic ] || whole extras "$EXTRAS"
[ -z "$MANAGED" ] || whole provider "$PROVIDER"
