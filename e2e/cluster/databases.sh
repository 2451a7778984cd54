#!/bin/bash
# databases.sh [ENGINE...]: loads these databases of examples/ into every running node, for their tests and benchmarks; by default those whose tests are not
# marked as slow. Their images are made first if they are missing.
set -euo pipefail; . "$(dirname "$0")/env.sh"; . "$HERE/archive.sh"
[ $# -gt 0 ] || set -- $(cd "$FOLDERS" && grep -L '^# slow' ./*/test.sh | cut -d/ -f2)
image() (                                            # engine
  into "$(database "$1")" 1500
  . "$FOLDERS/$1/image.sh"
  mv "$T/done" "$(database "$1")"
)
archives=()
for engine in "$@"; do
  [ -d "$FOLDERS/$engine" ] || die "there is no examples/$engine"
  # Every node has Redis.
  if [ -e "$FOLDERS/$engine/image.sh" ]; then image "$engine"; archives+=("$(database "$engine")"/*.tar); fi
done
[ ${#archives[@]} = 0 ] || exec "$HERE/image-load.sh" "${archives[@]}"
