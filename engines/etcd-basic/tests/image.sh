# shellcheck shell=bash
# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# Like etcd's own image, it has only the server and etcdctl, and no shell.
E=$T/etcd; mkdir -p "$E/etc"; unpack "$T/etcd.d" etcd-server etcd-client
echo 'hosts: files dns' > "$E/etc/nsswitch.conf"
for p in etcd etcdctl; do program "$E" "$T/etcd.d/usr/bin/$p" usr/local/bin/$p; done
pack "$E" etcd-basic "{\"Cmd\": [\"/usr/local/bin/etcd\"], $ENV}" quay.io/coreos/etcd:v3.4.23
