#!/bin/bash
# Builds the guardian and the cluster tests, starts our own cluster unless it is up, and installs the guardian there. The cluster
# stays up, for suite.sh.
set -euo pipefail
cd "$(dirname "$0")/.."
image=${CARGO_TARGET_DIR:-$PWD/target}/image/stateful-guardian.tar

make --no-print-directory tools
e2e/monitoring/install.sh
e2e/helm/install.sh
cargo test --locked --workspace --no-run --quiet
make --no-print-directory image GUARDIAN="$(make -s -f e2e/cluster.mk bin)/debug/guardian"
e2e/cluster/up.sh
. e2e/our-cluster.sh
# The demonstration loads its image in the same way.
env -u REGISTRY -u LOAD e2e/demo/load.sh "$image" > /dev/null
e2e/install.sh "$image"
