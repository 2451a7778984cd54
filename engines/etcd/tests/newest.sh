# The newest version, under the names of image.sh, for `make engines NEWEST=1`.
E=$T/etcd; base "$E"; mkdir "$T/source"
modules=(go.etcd.io/etcd/{server,etcdctl,etcdutl}/v3)
(cd "$T/source" && go mod init newest && go get "${modules[@]/%/@latest}" && CGO_ENABLED=0 go build -ldflags='-s -w' -o "$E/usr/local/bin" "${modules[@]}") \
  > "$T/log" 2>&1 || die "$(cat "$T/log")"
mv "$E"/usr/local/bin/{server,etcd}; "$E/usr/local/bin/etcd" --version
pack "$E" etcd "{\"Cmd\": [\"etcd\"], $ENV}" etcd:3.4 etcd:3
