# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # This file shares variables with run.sh.
# etcd beside `etcdctl snapshot`, which copies the file of the database, and needs a new member to restore it.
single_member='s/,etcd-1=.*//; s/^\( *\)- --client-cert-auth/&\n\1- --quota-backend-bytes=8589934592/'
loads_beside=yes

# The image has no shell, so this is the one that the policy adds.
in_shell() {
  in_pod /guardian/shell/sh -ec 'export PATH=$PATH:/guardian/shell ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 ETCDCTL_COMMAND_TIMEOUT=10m
    export ETCDCTL_CACERT=/etc/etcd/tls/tls.crt ETCDCTL_CERT=/etc/etcd/tls/tls.crt ETCDCTL_KEY=/etc/etcd/tls/tls.key
    cd /var/lib/etcd; '"$1" sh "${@:2}"
}

# Each transaction writes 125 values of 8 kB, which is about the size of a Kubernetes object.
fill_rows() {
  local transaction='BEGIN {
    srand(part); for (n = 0; n < 1000; n++) words[n] = sprintf("%08x%08x%08x%08x and some other words ", rand() * 2e9, rand() * 2e9, rand() * 2e9, n)
    print ""
    for (key = 0; key < 125; key++) {
      printf "put /shop/%d/%d \"", part, key; for (n = 0; n < 148; n++) printf "%s", words[int(rand() * 1000)]; print "\""
    }
    print "\n" }'
  in_shell 'for part in $(seq "$1"); do awk -v part="$part" "$2" | etcdctl txn > /dev/null; done' "$megabytes" "$transaction" < /dev/null
}

own_dump() { in_shell 'etcdctl snapshot save own.db > /dev/null 2>&1; cat own.db; rm own.db' > "$work/dump" < /dev/null; }

own_load() { in_shell 'cat > own.db; etcdctl snapshot restore own.db --data-dir own > /dev/null 2>&1' < "$work/dump"; }
