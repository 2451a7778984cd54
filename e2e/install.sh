#!/bin/bash
# install.sh [IMAGE.tar]: installs the guardian of overlays/dev in the cluster of KUBECONFIG and waits until it is ready. With the file of
# the image, pods of an earlier build are replaced; without changes, nothing restarts.
set -euo pipefail; cd "$(dirname "$0")/.."
kubectl apply -k manifests/overlays/dev > /dev/null
e2e/await-guardian.sh "$@"
