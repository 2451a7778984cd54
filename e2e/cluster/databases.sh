#!/bin/bash
# databases.sh [ENGINE...]: loads these databases of engines/ into every running node, for their tests and benchmarks; by default those that the
# benchmarks use. Their images are made first if they are missing.
# With NEWEST=1, they have the same names and the newest version that a registry had when they were made, where the folder has a script for that.
# With BUILD_ONLY=1, nothing is loaded.
set -euo pipefail; . "$(dirname "$0")/env.sh"; . "$HERE/archive.sh"; . "$HERE/unstable.sh"
[ $# -gt 0 ] || set -- etcd galera postgres redis-failover zookeeper
image() (                                            # engine, script
  into "$(database "$@")" 1500
  . "$FOLDERS/$1/tests/$2"
  mv "$T/done" "$(database "$@")"
)
archives=()
for engine in "$@"; do
  [ -d "$FOLDERS/$engine" ] || die "there is no engines/$engine"
  script=image.sh
  if [ -n "${NEWEST:-}" ] && [ -e "$FOLDERS/$engine/tests/newest.sh" ]; then script=newest.sh; fi
  # Every node has Redis.
  if [ -e "$FOLDERS/$engine/tests/$script" ]; then image "$engine" $script; archives+=("$(database "$engine" $script)"/*.tar); fi
done
[ ${#archives[@]} = 0 ] || [ -n "${BUILD_ONLY:-}" ] || exec "$HERE/image-load.sh" "${archives[@]}"
