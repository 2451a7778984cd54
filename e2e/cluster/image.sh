#!/bin/bash
# image.sh DIRECTORY GUARDIAN HOOK: writes DIRECTORY/stateful-guardian.tar, a docker-archive of localhost/stateful-guardian:dev or of IMAGE.
# The image has the two static programs, at the paths that the Dockerfile gives them, and DIRECTORY gets stripped copies of both.
# The archive is reproducible: its bytes depend only on the two programs, the name and the architecture. It replaces the previous
# archive only when it is complete.
# For another architecture, ARCH is its name, and STRIP its program strip.
set -euo pipefail
# shellcheck source=/dev/null
. "$(dirname "$0")/env.sh"
usage="image.sh DIRECTORY GUARDIAN HOOK"
dir=$(realpath "${1:?$usage}")
name=${IMAGE:-localhost/stateful-guardian:dev}
arch=${ARCH:-$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')}
exec {lock}< "$dir"
flock $lock
work=$(mktemp -d "$dir/.image.XXXXXX")
trap 'rm -rf "$work"' EXIT

add_program() { # file, path in the image
  local copy=$dir/${2##*/}
  [ -x "$1" ] || die "no program $1"
  ! LC_ALL=C readelf -lW "$1" | grep INTERP > /dev/null || die "$1 is not static: build it with RUSTFLAGS='-C target-feature=+crt-static' and --target"
  "${STRIP:-strip}" --remove-section=.comment --remove-section='.gnu.warning.*' -o "$copy" "$1"
  install -D "$copy" "$work/root/$2"
}
pack() { tar --create --format=ustar --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX,a-s "$@"; }
checksum() { sha256sum < "$1" | cut -d' ' -f1; }

add_program "${2:?$usage}" bin/guardian
add_program "${3:?$usage}" guardian-hook
cd "$work"
pack --file layer.tar -C root bin guardian-hook
cat > config.json << CONFIG
{"architecture": "$arch", "os": "linux", "created": "1970-01-01T00:00:00Z", "history": [{"created": "1970-01-01T00:00:00Z"}],
 "config": {"User": "65532:65532", "Entrypoint": ["/bin/guardian"], "Env": ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(checksum layer.tar)"]}}
CONFIG
config=$(checksum config.json).json
mv config.json "$config"
printf '[{"Config": "%s", "RepoTags": ["%s"], "Layers": ["layer.tar"]}]\n' "$config" "$name" > manifest.json
pack --file image.tar manifest.json "$config" layer.tar
mv image.tar "$dir/stateful-guardian.tar"
say "$name in $dir/stateful-guardian.tar, $(du -k "$dir/stateful-guardian.tar" | cut -f1) KiB"
