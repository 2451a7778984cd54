# Functions for images.sh and databases.sh, which make images from Debian packages, named as the public images that they stand for, so that manifests are
# used unmodified. A docker-archive is three files in a tar; no daemon, no registry.
into() {                                             # directory, MiB: work goes to $T, and its archives to $T/done. Ends the shell if the directory is there
  [ ! -d "$1" ] || exit 0
  alone images
  [ ! -d "$1" ] || exit 0
  need_space "$CLUSTER_CACHE" "$2" "images"
  mkdir -p "$CLUSTER_CACHE"; T=$(mktemp -d "$CLUSTER_CACHE/.images.XXXXXX"); trap 'rm -rf "$T"' EXIT; mkdir "$T/done"
}
base() {                                             # rootfs: busybox with its applets, users, /tmp
  mkdir -p "$1"/{bin,sbin,usr/bin,usr/sbin,usr/local/bin,etc,tmp,var/run,root,proc,sys,dev}; chmod 1777 "$1/tmp"
  install -m755 "$(command -v busybox)" "$1/bin/busybox"
  for a in $(busybox --list); do [ "$a" = busybox ] || ln -sf busybox "$1/bin/$a"; done
  printf 'root:x:0:0:root:/root:/bin/sh\nredis:x:999:1000:redis:/data:/bin/sh\nnobody:x:65534:65534:nobody:/:/bin/false\n' > "$1/etc/passwd"
  printf 'root:x:0:\nredis:x:1000:\nnogroup:x:65534:\n' > "$1/etc/group"
  echo 'hosts: files dns' > "$1/etc/nsswitch.conf"
}
program() {                                          # rootfs, program, where to: it, and every library that ldd names
  local f; f=$(readlink -f "$(command -v "$2")")
  install -D -m755 "$f" "$1/$3"
  libraries "$1" "$f"
}
libraries() {                                        # rootfs, program: its libraries may be among unpacked $packages
  local l place; ldd "$2" | grep -oE '/[^ ]+' | sort -u | xargs -r realpath -s | while read -r l; do
    place=${l#"${packages-}"}
    # An image has no ld.so.cache, so it would not find a library in the folder of a newer compiler.
    case $place in /lib* | /usr/lib*) ;; *) ! grep -qaF "$l" /etc/ld.so.cache || place=/usr/lib/$(uname -m)-linux-gnu/${l##*/};; esac
    [ -e "$1$place" ] || install -D -m755 "$(readlink -f "$l")" "$1$place"
  done
}
pack() {                                             # rootfs, name, config, tags...: the same input gives the same bytes
  local root=$1 name=$2 config=$3 d=$T/$2.image layer sum; shift 3; mkdir "$d"
  local tar=(tar --sort=name --mtime=@0 --numeric-owner -C "$root")
  "${tar[@]}" --owner=0 --group=0 --exclude=./data -cf "$d/layer.tar" .
  [ ! -d "$root/data" ] || "${tar[@]}" --owner=999 --group=1000 -rf "$d/layer.tar" ./data
  # All other files belong to root, except the directories that a script has given to the user 999.
  (cd "$root" && find . -type d -uid 999 | sort) | "${tar[@]}" --no-recursion -rf "$d/layer.tar" -T -
  layer=$(sha256sum < "$d/layer.tar" | cut -d' ' -f1)
  jq -nc --argjson c "$config" --arg l "sha256:$layer" '{architecture: "amd64", os: "linux", created: "1970-01-01T00:00:00Z", config: $c,
    rootfs: {type: "layers", diff_ids: [$l]}, history: [{created: "1970-01-01T00:00:00Z"}]}' > "$d/config.json"
  sum=$(sha256sum < "$d/config.json" | cut -d' ' -f1); mv "$d/config.json" "$d/$sum.json"
  printf '%s\n' "$@" | jq -Rnc --arg c "$sum.json" '[{Config: $c, RepoTags: [inputs], Layers: ["layer.tar"]}]' > "$d/manifest.json"
  tar --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner -C "$d" -cf "$T/done/$name.tar" manifest.json "$sum.json" layer.tar
}
ENV='"Env": ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"]'
# Unpacked only, because on a machine with systemd the installed package starts a server.
unpack() {                                           # directory, packages...
  local d=$1 p; shift; mkdir "$d"
  download() { (cd "$d" && apt-get download -q -o APT::Sandbox::User=root "$@") > "$T/log" 2>&1; }
  download "$@" || { apt-get update -q > /dev/null && download "$@"; } || { cat "$T/log" >&2; die "$1 cannot be downloaded"; }
  for p in "$d"/*.deb; do dpkg-deb --extract "$p" "$d"; done
}
# For what Debian does not have. These programs find their libraries in ../lib, so they belong in /bin.
forge() {                                            # directory, packages of conda-forge...
  command -v micromamba > /dev/null || die "micromamba is missing, which fetches ${*:2} from conda-forge: see https://mamba.readthedocs.io"
  HOME=$T micromamba create --yes --quiet --prefix "$1" --override-channels --channel conda-forge "${@:2}" > "$T/log" 2>&1 || die "$(cat "$T/log")"
}
java_runtime() {                                     # rootfs: with bash. Sets $java to a command that starts fast
  local packages=$T/java.d jre=/usr/lib/jvm/java-17-openjdk-amd64 p
  unpack "$packages" openjdk-17-jre-headless
  mkdir -p "$1/usr/lib/jvm"; mv "$packages$jre" "$1/usr/lib/jvm"; cp -r "$packages/etc/java-17-openjdk" "$1/etc"
  for p in "$1$jre"/bin/java "$1$jre"/lib/{server/libjvm,libjli,libnet,libnio}.so; do LD_LIBRARY_PATH=$1$jre/lib libraries "$1" "$p"; done
  program "$1" bash bin/bash
  java="$jre/bin/java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
}
