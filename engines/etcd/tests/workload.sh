# For e2e/tests/cluster/engines.rs, which explains the row and the functions.
# row: "etcd:3", OnceAdopted, without [], copied
put() { ETCDCTL_ENDPOINTS=http://etcd-client:2379 etcdctl --command-timeout=2s put "written/$1" yes; }
numbers() { etcdctl get --prefix --keys-only written/ | sed -n 's,written/,,p'; }
members() { etcdctl member list | awk -F', ' '$6 == "false" { print $3 }'; }
