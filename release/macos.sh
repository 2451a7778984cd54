#!/bin/bash
# macos.sh DIRECTORY: writes the command for this Mac to DIRECTORY. PUBLISHED is the image that it names, as for build.sh.
set -euo pipefail
cd "$(dirname "$0")/.."
dist=${1:?macos.sh DIRECTORY}
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml | head -1)
case $(uname -m) in x86_64) arch=amd64 ;; *) arch=arm64 ;; esac
[ -z "${PUBLISHED:-}" ] || export GUARDIAN_PUBLISHED_IMAGE=$PUBLISHED
cargo build --locked --release --package stateful-guardian --bin guardian
built=${CARGO_TARGET_DIR:-target}/$(rustc -vV | sed -n 's/^host: //p')/release
"$built/guardian" rehearse -f examples/redis --scenario crash | grep 'rejoin Succeeded'
mkdir -p "$dist"
tar -czf "$dist/stateful-guardian-$version-darwin-$arch.tar.gz" LICENSE -C "$built" guardian
