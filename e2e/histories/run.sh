#!/bin/bash
# run.sh [VERSION...]: archives and restores real PostgreSQL servers without a cluster, by default of the versions 13, 15 and 18. Needs root.
#
# The tests are in src/ops/backup/postgres/histories. SEED and MOMENTS choose the random histories, and ONLY is a part of a test's name.
# shellcheck disable=SC2154 # pods.sh sets the variables.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

# Each version gets a network without a way out, and processes and mounts that end with it.
if [ -z "${HISTORY_DIRECTORY:-}" ]; then
  [ $# -gt 0 ] || set -- 13 15 18
  "$here/../cluster/install.sh" busybox-static iproute2 jq procps
  tests=$(cd "$here/../.." && cargo test --locked --workspace --lib --no-run --message-format json-render-diagnostics |
    jq -r 'select(.target.name == "stateful_guardian" and .profile.test) | .executable')
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  for version; do
    "$here/../dumps/postgres/unpack.sh" "$version" "$work/$version/image"
    install "$tests" "$work/$version/image/tests"
    ln -s guardian "$work/$version/image/guardian-restore"
    echo "PostgreSQL $version"
    HISTORY_DIRECTORY=$work/$version timeout -s KILL 3600 unshare --net --pid --fork --kill-child --mount-proc "$here/run.sh" "$version"
    rm -rf "${work:?}/$version"
  done
  exit
fi

# shellcheck source=../dumps/pods.sh
. "$here/../dumps/pods.sh"
trap - EXIT
cd "$HISTORY_DIRECTORY"
ip link set lo up
new_pod server "PATH=/usr/lib/postgresql/$1/bin:/usr/bin:/bin" "SEED=${SEED:-$1}" "MOMENTS=${MOMENTS:-15}"
# The private server of a restore always has the same directory, so the tests run one after the other.
in_pod server /tests --ignored --test-threads 1 --show-output "postgres::histories::${ONLY:-}" 2>&1 |
  grep -vE '^(Unpacking |Replaying |The database |A prepared |$)'
