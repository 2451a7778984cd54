# Its image for the test cluster. e2e/cluster/databases.sh runs this with the functions of archive.sh.
# There is no public image with both etcd and a shell.
E=$T/etcd; base "$E"; unpack "$T/etcd.d" etcd-server etcd-client
for p in etcd etcdctl; do program "$E" "$T/etcd.d/usr/bin/$p" usr/local/bin/$p; done
pack "$E" etcd "{\"Cmd\": [\"etcd\"], $ENV}" etcd:3.4 etcd:3
