#!/bin/bash
# install.sh [PACKAGE...]: installs these Debian packages, or without names those that the cluster and its images need; does nothing if all are there.
# Only the programs are used: on a machine with systemd, Debian also starts a containerd service, which the cluster ignores.
set -euo pipefail; NEW_CLUSTER=1; . "$(dirname "$0")/env.sh"
packages="containerd runc iptables nftables conntrack iproute2 procps e2fsprogs jq curl ca-certificates openssl gcc libc6-dev busybox-static redis-tools"
# A command of that name is enough. Docker's own packages, for example, have containerd and runc, and would have to go for Debian's.
installed() { command -v "$1" || [ "$(dpkg-query -W -f '${db:Status-Status}' "$1")" = installed ]; }
missing() { local p; for p in ${asked:-$packages}; do installed "$p" >/dev/null 2>&1 || echo "$p"; done | xargs; }
asked=$*
wanted=$(missing)
[ -n "$wanted" ] || exit 0
command -v apt-get >/dev/null || die "this is not Debian, install yourself what these packages hold: $wanted"
[ "$(id -u)" = 0 ] || die "programs are missing, and only root can install them: sudo apt-get install $wanted"
alone packages; wanted=$(missing)                    # another script may have installed them meanwhile
[ -n "$wanted" ] || exit 0
echo "installing $wanted"
log=$(mktemp); trap 'rm -f "$log"' EXIT
apt() { DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends "$@" $wanted; }
{ apt-get update -q && apt --simulate; } >"$log" 2>&1 || { tail -20 "$log" >&2; die "apt-get failed"; }
# Only busybox may go, because busybox-static is the same program.
removed=$(sed -n 's/^Remv \([^ ]*\).*/\1/p' "$log" | { grep -vx busybox || true; } | xargs)
[ -z "$removed" ] || die "apt-get would remove $removed to install $wanted: install yourself what these packages hold"
apt >"$log" 2>&1 || { tail -20 "$log" >&2; die "apt-get failed"; }
