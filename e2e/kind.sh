#!/bin/bash
# Runs the portable tests on a new kind cluster, whose nodes pull the databases' published images. It needs Docker, kind and kubectl.
set -euo pipefail
cd "$(dirname "$0")/.."
work=$(mktemp -d) name=guardian-$$ image=${CARGO_TARGET_DIR:-$PWD/target}/image/stateful-guardian.tar
export KUBECONFIG=$work/kubeconfig PATH=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/tools/bin:$PATH
trap 'kind delete cluster --name "$name"; rm -rf "$work"' EXIT

make --no-print-directory tools
cargo test --locked --workspace --no-run --quiet
make --no-print-directory image GUARDIAN="$(make -s -f e2e/cluster.mk bin)/debug/guardian"
kind create cluster --name "$name" --wait 5m --config - <<'YAML'
kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
nodes: [{role: control-plane}, {role: worker}, {role: worker}, {role: worker}]
YAML
e2e/demo/load.sh "$image" > /dev/null
e2e/install.sh "$image"
e2e/suite.sh portable
