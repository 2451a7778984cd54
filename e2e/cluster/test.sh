#!/bin/bash
# Tests the scripts: bad input, concurrent calls, crashes, another clone, and what tests rely on in a cluster. It uses
# clusters of its own, in copies of this directory, beside a cluster that may be up. Prints one line per check with its
# duration, and fails at the end if one failed.
set -uo pipefail
for s in K8S_VERSION NODES PROXY_MODE PROXY_SYNC NODE_GRACE STATE BIN ADDONS IMAGES; do [ $s = K8S_VERSION ] || unset $s; done
export CLUSTER=gtest NET=10.98.0 POD_NET=10.243 SVC_NET=10.95
NEW_CLUSTER=1 . "$(dirname "$0")/env.sh"; BIN_BUILT=$BIN; unset NEW_CLUSTER STATE KUBECONFIG BIN ADDONS IMAGES
need_root
here=$(cd "$(dirname "$0")" && pwd); failed=0
T=$(mktemp -d /tmp/cluster-test.XXXXXX); chmod 755 "$T"; A=$T/a/e2e/cluster B=$T/b/e2e/cluster
for c in a b; do mkdir -p "$T/$c/e2e"; cp -r "$here" "$T/$c/e2e/cluster"; done
finish() {
  ip link del gtest-x 2>/dev/null; umount "$T/small" 2>/dev/null
  s=$(living_state); [ -z "$s" ] || STATE=$s LOGS=${LOGS:-} "$A/down.sh" >/dev/null; "$A/down.sh" >/dev/null && rm -rf "$T"
}
trap finish EXIT
within() { local s=$((SECONDS + $1)); shift; until "$@"; do (( SECONDS < s )) || return 1; sleep 0.1; done; }
check() {                                            # name, command...: the output is shown only if it fails
  local name=$1 t=${EPOCHREALTIME/[.,]/} out s=ok; shift
  out=$("$@" 2>&1) || { s=FAIL; failed=1; }
  t=$(((${EPOCHREALTIME/[.,]/} - t) / 10000)); printf '%-4s %3d.%02d s  %s\n' $s $((t / 100)) $((t % 100)) "$name"
  [ $s = ok ] || tail -12 <<< "$out" | sed 's/^/       /'
}
refused() {                                          # words of the message, command...: which must fail with a single line that contains them
  local words=$1 out; shift
  ! out=$("$@" 2>&1) || { echo "not refused: $out"; return 1; }
  grep -qF -- "$words" <<< "$out" && [ "$(wc -l <<< "$out")" = 1 ] || { echo "refused with: $out"; return 1; }
}
# Everything on the machine that a cluster could change and that others do not change meanwhile.
traces() {
  ip -o link | sed 's/^[0-9]*: //; s/ .*//' | sort | grep -v "$(cat "$T/others")"
  ip -4 route show table all | grep -E '10\.(9[58]|243)\.'
  grep -E "$T|gtest" /proc/mounts /proc/[0-9]*/cgroup 2>/dev/null
  find /sys/fs/cgroup -maxdepth 3 -type d -name "$CLUSTER*"
  sysctl -a 2>/dev/null | grep -E '^(vm.overcommit_memory|vm.panic_on_oom|kernel.panic|kernel.panic_on_oops|kernel.keys.root_max|net.ipv4.ip_forward|net.netfilter.nf_conntrack_max)'
  nft list ruleset 2>/dev/null
  find /etc /usr /var /run /opt -xdev \( -path /var/lib/containers -o -path /run/lock -o -path /run/mount -o -path /var/tmp \) -prune -o -print 2>/dev/null | sort
}
# The interfaces of another running cluster and its pods come and go.
ip -o link | sed 's/^[0-9]*: //; s/[@:].*//' | grep -E -- '-br$|-n[0-9]$' | grep -v gtest | paste -sd'|' | sed 's/|/\\|/g; s/^$/^$/' > "$T/others"
"$here/install.sh" && "$here/build.sh" && "$here/images.sh" || exit
traces > "$T/before"

echo "--- bad input"
check "no root" refused "must be root" setpriv --reuid=65534 --clear-groups -- "$A/up.sh"
check "a program is missing, and no root to install it" refused "sudo apt-get install no-such-package" \
  setpriv --reuid=65534 --clear-groups -- "$A/install.sh" no-such-package
# Docker's own packages have the programs containerd and runc, but not Debian's packages of these names. apt-get only says what it would do.
mkdir "$T/docker"; printf '#!/bin/sh\nexit 1\n' > "$T/docker/dpkg-query"
printf '#!/bin/sh\necho "$*" >> "%s"; echo "Remv $REMOVES [1.0]"\n' "$T/apt-get.log" > "$T/docker/apt-get"; chmod 755 "$T"/docker/*
docker_stays() {
  REMOVES=busybox PATH=$T/docker:$PATH "$A/install.sh" && grep 'install .* busybox-static' "$T/apt-get.log" && ! grep -wE 'containerd|runc' "$T/apt-get.log" &&
    rm "$T/apt-get.log" && ! out=$(REMOVES=docker-ce PATH=$T/docker:$PATH "$A/install.sh" 2>&1) && grep "would remove docker-ce" <<< "$out" &&
    ! grep install "$T/apt-get.log" | grep -v simulate
}
check "packages are installed beside Docker's, and nothing is removed for them" docker_stays
no_demo() {
  cp -r "$CLONE"/e2e/demo{,.sh} "$T/a/e2e" && chmod 777 "$T/a" &&
    ! out=$(CONTEXT=none setpriv --reuid=65534 --clear-groups -- "$T/a/e2e/demo.sh" 2>&1) && grep "Missing here: root" <<< "$out" && [ ! -e "$T/a/.demo" ]
}
check "the demonstration on a new cluster without root ends before it has made anything" no_demo
no_go() {                                            # with all programs of the machine except Go
  mkdir "$T/path" && for d in /usr/local/bin /usr/sbin /usr/bin /sbin /bin; do ln -sft "$T/path" "$d"/* 2>/dev/null; done; rm -f "$T/path/go"
  ! out=$(PATH=$T/path CLUSTER_CACHE=$T/cache "$A/up.sh" 2>&1) && grep "Go is missing" <<< "$out" && [ ! -e "$T/a/.cluster" ]
}
check "no Go, and nothing built yet" no_go
built() { ( unset BIN ADDONS IMAGES; NEW_CLUSTER=1 . "$A/env.sh"; echo "$BIN $ADDONS $IMAGES" ); }
same_names() { rm -f "$T/path"/{dpkg-query,gcc,busybox,redis-cli}; diff <(built) <(PATH=$T/path built); }
check "no package installed yet: images and binaries have the same names as afterwards" same_names
unknown() { ! out=$(K8S_VERSION=1.2.3 "$A/up.sh" 2>&1) && grep "no Kubernetes 1.2.3: there is " <<< "$out"; }
check "a version that has no module" unknown
# The programs that were compiled, served as Kubernetes publishes its own.
released=$T/releases/v$K8S_VERSION/bin/linux/$(go env GOARCH); mkdir -p "$released"; cp "$BIN_BUILT"/kube* "$released"
for p in "$released"/*; do sha256sum < "$p" | cut -d' ' -f1 | tr -d '\n' > "$p.sha256"; done
mkdir "$T/releases/cgi-bin"; printf '#!/bin/sh\nprintf "Status: 302 Found\\r\\nLocation: $PATH_INFO\\r\\n\\r\\n"\n' > "$T/releases/cgi-bin/moved"
chmod 755 "$T/releases/cgi-bin/moved"
busybox httpd -f -p 127.0.0.1:9480 -h "$T/releases" > "$T/httpd.log" 2>&1 & httpd=$!
from_releases() { K8S_RELEASES=$1 BIN=$T/$2 ADDONS=$T "$A/build.sh"; }
released() {
  within 5 curl -sf -o /dev/null "http://127.0.0.1:9480${released#"$T/releases"}/kubectl.sha256" && from_releases http://127.0.0.1:9480/cgi-bin/moved released &&
    cmp "$T/released/kubelet" "$BIN_BUILT/kubelet" && "$T/released/etcd" --version
}
check "Kubernetes' programs from an address that redirects, instead of a compiler" released
damaged() { echo >> "$released/kubectl" && ! out=$(from_releases "$T/releases" damaged 2>&1) && grep "kubectl differs from its checksum" <<< "$out" && [ ! -e "$T/damaged" ]; }
check "a damaged one, from a folder" damaged
absent() { ! out=$(from_releases "$T" absent 2>&1) && grep "has no kube-apiserver" <<< "$out"; }
check "a folder without them" absent
kill $httpd
check "a cluster name that is too long" refused "CLUSTER=interface" env CLUSTER=interface "$A/up.sh"
check "ten nodes" refused "NODES=10" env NODES=10 "$A/up.sh"
check "a state directory under /var" refused "/var/tmp/x: a node has its own /var" env STATE=/var/tmp/x "$A/up.sh"
mkdir "$T/mine"; echo keep > "$T/mine/file"
check "a state directory that holds something else" refused "$T/mine is not empty and not of a cluster" env STATE="$T/mine" "$A/up.sh"
check "cluster-down leaves such a directory alone" eval 'STATE=$T/mine "$A/down.sh" && grep keep "$T/mine/file"'
ip link add gtest-br type bridge
check "an interface of the bridge's name" refused "gtest-br is not of a cluster" "$A/up.sh"
check "it is still there" ip link del gtest-br
ip link add gtest-x type bridge; ip addr add 10.98.0.77/24 dev gtest-x; ip link set gtest-x up
check "a route to the nodes' network" refused "addresses 10.98.0.0/24 are in use on this machine" "$A/up.sh"
ip link del gtest-x; ip link add gtest-x type bridge; ip addr add 10.95.3.4/32 dev gtest-x
check "an address among the services" refused "addresses 10.95.0.0/16 are in use" "$A/up.sh"
ip link del gtest-x
mkdir "$T/small"; mount -t tmpfs -o size=64M tmpfs "$T/small"
check "a disk with 64 MiB" refused "MiB free, 500 MiB needed for 3 nodes" env STATE="$T/small/state" "$A/up.sh"
umount "$T/small"
check "cluster-status says that nothing is up" refused "down: no cluster 'gtest' runs" "$A/status.sh"
check "cluster-down of nothing" eval '"$A/down.sh" | grep "nothing is up"'
check "image-load.sh without a cluster" refused "no node is running" sh -c '"$0" /dev/null 2>&1 | tail -1 >&2; exit 1' "$A/image-load.sh"

# In a network of its own, which has the firewall of a machine with Docker. The second node reaches the API server only through it.
forwards_nothing() { NODES=2 unshare --net sh -ec 'ip link set lo up; iptables -P FORWARD DROP; "$0/up.sh"; "$0/down.sh"; ! iptables -S FORWARD | grep -e -A' "$A"; }
check "a machine that forwards nothing" forwards_nothing

echo "--- up, and others meanwhile"
at_once() {                                          # cat ends once everybody has closed the pipe, so it would wait for a node that keeps it open
  "$A/up.sh" 2>&1 | timeout 120 cat > "$T/first" & "$A/up.sh" 2>&1 | timeout 120 cat > "$T/second"; local second=$?; wait $!; local first=$?
  cat "$T/first" "$T/second"; [ $first$second = 00 ] && [ "$(cat "$T/first" "$T/second" | grep -c "waiting for it")" = 1 ] &&
  [ "$(cat "$T/first" "$T/second" | grep -c "up already")" = 1 ]
}
check "cluster-up twice at once: one brings it up, the other waits and says so" at_once
check "a third says that it is up" eval '"$A/up.sh" | grep "up already: Kubernetes"'
check "cluster-status agrees" "$A/status.sh"
check "other settings are refused while it is up" refused "a cluster with other settings (NODES=3, not 2) is up" env NODES=2 "$A/up.sh"
check "another clone's cluster-up is refused and names it" refused "belongs to STATE=$T/a/.cluster" "$B/up.sh"
check "so is its cluster-down" refused "belongs to STATE=$T/a/.cluster" "$B/down.sh"

echo "--- what tests rely on"
export KUBECONFIG=$T/a/.cluster/admin.kubeconfig KUBECACHEDIR=$T/a/.cluster/kubectl-cache
PATH="$(sed -n 's/^BIN=//p' "$T/a/.cluster/cluster.env"):$PATH"
. "$here/test-checks.sh"
. "$here/test-crashes.sh"
exit $failed
