#!/bin/bash
# run.sh [FIRST [LAST]]: gives the seeded histories FIRST to LAST to a guarded PostgreSQL and to its unguarded twin, and fails if the guarded one
# was ever worse off. Needs root, but no cluster.
#
# The seed also chooses the version of PostgreSQL and the policy. RELEASED=1 runs postgres-basic@4 and postgres@5 instead, which fail.
# RELEASED_INIT=true takes only their hook init, as a pod does that has not restarted since an upgrade from 0.3.0. That fails in some histories.
# The steps of a failed history are printed, and with VERBOSE=1 those of every history.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
first=${1:-1}
last=${2:-$first}
versions=(13 15 18)

"$here/../cluster/install.sh" busybox-static e2fsprogs iproute2 jq procps
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export UNPACKED_POLICIES=$work/policies
cd "$here/../.."
cargo run --quiet --locked --package guardian-generator -- unpack "$UNPACKED_POLICIES"
RECREATES=$(cargo test --locked --workspace --no-run --message-format json-render-diagnostics |
  jq -r 'select(.target.name == "recreates" and .executable) | .executable')
export RECREATES

for seed in $(seq "$first" "$last"); do
  version=${versions[seed % 3]}
  [ -d "$work/$version" ] || "$here/../dumps/postgres/unpack.sh" "$version" "$work/$version/image"
  # Each history gets a network without a way out, and processes and mounts that end with it.
  timeout -s KILL 600 unshare --net --pid --fork --kill-child --mount-proc "$here/history.sh" "$seed" "$version" "$work/$version" \
    > "$work/verdict" 2> "$work/steps" || echo 'broken: the test itself has failed' > "$work/verdict"
  if [ -n "${VERBOSE:-}" ] || grep -qE '^(worse|broken)' "$work/verdict"; then cat "$work/steps"; fi
  echo "History $seed: $(cat "$work/verdict")" | tee -a "$work/verdicts"
done

count() { grep -cE "$1" "$work/verdicts" || true; }
echo "The guarded server was better off in $(count ': better') histories, equal in $(count ': equal'), and worse off in $(count ': worse')."
echo "In $(count 'listed cost') histories, it refused a write that its twin accepted with less than five segments of room."
[ "$(count ': (better|equal)')" = $((last - first + 1)) ]
