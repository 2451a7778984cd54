#!/bin/bash
# Puts restic into the tools directory, and loads three images into the test cluster: two versions of restic, and rclone as an S3 server.
# The older restic is that of the released CronJobs and of the tests' own commands. The newer one is that of Debian's unstable suite.
# It runs in the Jobs, and the benchmarks find it in the folder `newer-restic` of the tools directory.
set -euo pipefail
# shellcheck source=/dev/null
. "$(dirname "$0")/../cluster/env.sh"
# shellcheck source=/dev/null
. "$HERE/archive.sh"
# shellcheck source=/dev/null
. "$HERE/unstable.sh"
restic=0.18.1 newer_restic=0.19.1 rclone=1.73.3
built=$CLUSTER_CACHE/restic-$(cat "$HERE/archive.sh" "$0" | digest)
tools=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/tools

image() { # program, version, the system that has it in /bin
  local root=$T/$1-$2 file
  base "$root"
  install "$3/bin/$1" "$root/usr/bin/$1"
  # The programs of conda-forge need only the loader. Debian's restic also needs the C library of its own system.
  install -D /lib64/ld-linux-x86-64.so.2 "$root/lib64/ld-linux-x86-64.so.2"
  for file in lib64/ld-linux-x86-64.so.2 lib/x86_64-linux-gnu/libc.so.6; do
    [ ! -e "$3/lib/x86_64-linux-gnu/libc.so.6" ] || install -D "$3/lib/x86_64-linux-gnu/${file##*/}" "$root/$file"
  done
  pack "$root" "$1-$2" "{\"Entrypoint\": [\"$1\"], $ENV}" "$1/$1:$2"
}

(
  into "$built" 800
  forge "$T/forge" "restic=$restic" "rclone=$rclone"
  unstable "$T/debian" restic 65532 restic > /dev/null
  image restic "$restic" "$T/forge"
  image restic "$newer_restic" "$T/debian/usr"
  image rclone "$rclone" "$T/forge"
  cp "$T/debian/usr/bin/restic" "$T/done/newer-restic"
  cp "$T/forge/bin/restic" "$T/done"
  mv "$T/done" "$built"
)
install -D -C "$built/restic" "$tools/bin/restic"
install -D -C "$built/newer-restic" "$tools/newer-restic/restic"
"$HERE/image-load.sh" "$built"/*.tar
