#!/bin/bash
# Puts restic into the tools directory, and loads two images into the test cluster: restic, and rclone as an S3 server.
# Both come from conda-forge, because the restic of Debian 12 cannot start the command whose output it stores.
set -euo pipefail
# shellcheck source=/dev/null
. "$(dirname "$0")/../cluster/env.sh"
# shellcheck source=/dev/null
. "$HERE/archive.sh"
restic=0.18.1 rclone=1.73.3
built=$CLUSTER_CACHE/restic-$(cat "$HERE/archive.sh" "$0" | digest)

image() { # program, version
  base "$T/$1"
  install "$T/forge/bin/$1" "$T/$1/usr/bin/$1"
  # They need no library, but they do need the loader.
  install -D /lib64/ld-linux-x86-64.so.2 "$T/$1/lib64/ld-linux-x86-64.so.2"
  pack "$T/$1" "$1" "{\"Entrypoint\": [\"$1\"], $ENV}" "$1/$1:$2"
}

(
  into "$built" 800
  forge "$T/forge" "restic=$restic" "rclone=$rclone"
  image restic "$restic"
  image rclone "$rclone"
  cp "$T/forge/bin/restic" "$T/done"
  mv "$T/done" "$built"
)
install -D -C "$built/restic" "${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/tools/bin/restic"
"$HERE/image-load.sh" "$built"/*.tar
