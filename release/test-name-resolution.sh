#!/bin/bash
# test-name-resolution.sh PROGRAM: runs the command in a Debian 13 with the name service modules of a desktop. A static program that
# loads one of them crashes. It needs root, and runs in a network namespace of its own, in which only loopback is up.
set -euo pipefail
# shellcheck source=/dev/null
. "$(dirname "$0")/../e2e/cluster/env.sh"
# shellcheck source=/dev/null
. "$HERE/unstable.sh"
program=${1:?test-name-resolution.sh PROGRAM}
need_root
"$HERE/install.sh" ca-certificates dnsmasq-base iproute2
T=$(mktemp -d)
trap 'rm -rf "$T"' EXIT
root=$T/root

suite=trixie unstable "$root" somebody 1000 libnss-myhostname libnss-mdns libnss-systemd > /dev/null
install "$program" "$root/guardian"
install -D -m 644 {,"$root"}/etc/ssl/certs/ca-certificates.crt
printf '%s\n' 'passwd: files systemd' 'hosts: mdns4_minimal [NOTFOUND=return] myhostname files dns' > "$root/etc/nsswitch.conf"
echo '127.0.0.1 in-hosts.test' > "$root/etc/hosts"
echo 'nameserver 127.0.0.1' > "$root/etc/resolv.conf"

# Prints what the command says about an API server with this name, on whose port nothing listens. Its user is not in /etc/passwd, and
# it has no HOME, so the command looks that up too.
connect_to() { # host
  cat > "$root/kubeconfig" << CONFIG
current-context: any
clusters: [{name: any, cluster: {server: "https://$1:6443", insecure-skip-tls-verify: true}}]
contexts: [{name: any, context: {cluster: any}}]
CONFIG
  # shellcheck disable=SC2016 # The inner shell expands it.
  timeout --signal KILL 60 unshare --net --pid --fork --kill-child bash -c '
    ip link set lo up
    dnsmasq --conf-file=/dev/null --pid-file= --no-resolv --no-hosts --local=/test/ --host-record=in-dns.test,127.0.0.1
    chroot --userspec=4242:4242 "$0" /usr/bin/env -i "$@"
    echo "exit code $?"' "$root" "${@:2}" /guardian scan 2>&1
}

expect() { # words, arguments of connect_to...
  local printed
  printed=$(connect_to "${@:2}")
  [[ $printed = *"$1"* && $printed = *"exit code "[12] ]] || die "with the host $2, the command should say '$1', but printed: $printed"
}

expect "Connection refused" in-hosts.test KUBECONFIG=/kubeconfig
expect "Connection refused" in-dns.test KUBECONFIG=/kubeconfig
expect "failed to lookup address" unknown.test KUBECONFIG=/kubeconfig
expect kubeconfig none.test
say "the command resolves names in Debian 13"
