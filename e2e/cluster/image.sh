#!/bin/bash
# image.sh DIRECTORY GUARDIAN HOOK: builds DIRECTORY/stateful-guardian.tar, a docker-archive of localhost/stateful-guardian:dev or of IMAGE, from the
# two static binaries, of which it writes stripped copies to DIRECTORY. buildah's working files are there too, so a second call waits for the
# first. Until the new archive is complete, readers get the previous one. For another architecture, ARCH is its name, and STRIP its program strip.
set -euo pipefail; . "$(dirname "$0")/env.sh"
usage="image.sh DIRECTORY GUARDIAN HOOK"
dir=$(realpath "${1:?$usage}"); name=${IMAGE:-localhost/stateful-guardian:dev}
exec {lock}< "$dir"; flock $lock
# The copies get the names that the Containerfile expects, whatever the given files are called.
for copy in "guardian=${2:?$usage}" "guardian-hook=${3:?$usage}"; do
  b=${copy#*=}
  [ -x "$b" ] || die "no program $b"
  "${STRIP:-strip}" --remove-section=.comment --remove-section='.gnu.warning.*' -o "$dir/${copy%%=*}" "$b"
  ! LC_ALL=C readelf -lW "$b" | grep -q INTERP || die "$b is not static: build it with RUSTFLAGS='-C target-feature=+crt-static' and --target"
done
# vfs and chroot: a build that only copies files needs no mounts or namespaces. Timestamp 0: the same input gives the same image.
b() { buildah --root "$dir/.buildah/root" --runroot "$dir/.buildah/run" --storage-driver vfs "$@"; }
clean() { [ ! -d "$dir/.buildah" ] || chmod -R u+w "$dir/.buildah"; rm -rf "$dir/.buildah"; }    # a layer's folders are read-only, for users other than root
clean; trap clean EXIT
b build --quiet ${ARCH:+--platform "linux/$ARCH"} --isolation chroot --cni-config-dir "$dir/.buildah/cni" --timestamp 0 --ignorefile /dev/null -f "$CLONE/Containerfile" -t "$name" "$dir" >/dev/null
rm -f "$dir/.stateful-guardian.tar"                   # buildah does not overwrite an existing archive
b push --quiet "$name" "docker-archive:$dir/.stateful-guardian.tar:$name"
mv "$dir/.stateful-guardian.tar" "$dir/stateful-guardian.tar"
say "$name in $dir/stateful-guardian.tar, $(du -k "$dir/stateful-guardian.tar" | cut -f1) KiB"
