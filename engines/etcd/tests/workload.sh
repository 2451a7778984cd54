# How the cluster tests write to this database and read from it. engines/README.md explains the functions.
put() { ETCDCTL_ENDPOINTS=http://etcd-client:2379 etcdctl --command-timeout=2s put "written/$1" yes; }
numbers() { etcdctl get --prefix --keys-only written/ | sed -n 's,written/,,p'; }
members() { etcdctl member list | awk -F', ' '$6 == "false" { print $3 }'; }
