# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
put() { ETCDCTL_ENDPOINTS=http://etcd-client:2379 etcdctl --command-timeout=2s put "written/$1" yes; }
numbers() { etcdctl get --prefix --keys-only written/ | sed -n 's,written/,,p'; }
members() { etcdctl member list | awk -F', ' '$6 == "false" { print $3 }'; }
# A request may have 1.5 MiB, so this writes 53 values of 1 MB.
fill() {
  for n in $(seq 53); do head -c 750000 /dev/urandom | base64 | etcdctl put "filler/$n" || return 1; done
}
