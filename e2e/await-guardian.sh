#!/bin/bash
# await-guardian.sh [IMAGE.tar]: waits until the guardian in the cluster of KUBECONFIG is ready. With the file of the image, it first replaces
# the pods of an earlier build.
set -euo pipefail
parts="guardian-certs guardian-webhook guardian-controller guardian-scheduler"
if [ $# -gt 0 ]; then                                # the tag is always `dev`, so only the file distinguishes builds
  build=$(sha256sum < "$1" | cut -c1-16)
  for part in $parts; do
    kubectl -n stateful-guardian patch deployment "$part" > /dev/null \
      -p "{\"spec\": {\"template\": {\"metadata\": {\"annotations\": {\"stateful-guardian.io/build\": \"$build\"}}}}}"
  done
fi
for part in $parts; do
  kubectl -n stateful-guardian rollout status deployment "$part" --timeout=120s > /dev/null || {
    echo "await-guardian.sh: $part does not become ready within 120 s. Look at:" >&2
    echo "  kubectl -n stateful-guardian describe pods -l app.kubernetes.io/name=$part" >&2
    echo "  kubectl -n stateful-guardian logs -l app.kubernetes.io/name=$part --tail=50" >&2
    exit 1
  }
done
