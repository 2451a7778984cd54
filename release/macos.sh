#!/bin/bash
# macos.sh DIRECTORY: writes the command for this Mac to DIRECTORY. PUBLISHED is the image that it names, as for build.sh.
set -euo pipefail
cd "$(dirname "$0")/.."
dist=${1:?macos.sh DIRECTORY}
unset ARCH
# shellcheck source=cross.sh
. release/cross.sh
[ -z "${PUBLISHED:-}" ] || export GUARDIAN_PUBLISHED_IMAGE=$PUBLISHED
cargo build --locked --release --package stateful-guardian --bin guardian
built=${CARGO_TARGET_DIR:-target}/$(rustc -vV | sed -n 's/^host: //p')/release
"$built/guardian" simulate -f examples/redis --scenario crash | grep 'rejoin Succeeded'
mkdir -p "$dist"
tar -czf "$dist/stateful-guardian-$version-darwin-$host.tar.gz" LICENSE -C "$built" guardian
