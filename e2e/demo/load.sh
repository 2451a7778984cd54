#!/bin/bash
# load.sh [ARCHIVE]: gets an image to the nodes of the cluster of KUBECONFIG, and prints the name that it has there. Without ARCHIVE, it only fails if
# it does not know how.
#
#   REGISTRY=registry.example.com/team   pushes it there, with the credentials of docker or podman
#   LOAD=COMMAND                         runs COMMAND ARCHIVE instead, for example LOAD='sudo k3s ctr images import'
#   IMAGE=NAME                           what the image in the archive is called, if it is not the guardian's
set -euo pipefail
archive=${1:-} name=${IMAGE:-localhost/stateful-guardian:dev}
[ -z "${REGISTRY:-}" ] || command -v docker > /dev/null || command -v buildah > /dev/null ||
  { echo "load.sh: pushing to REGISTRY needs docker or buildah, and neither is on your PATH" >&2; exit 1; }
[ -n "$archive" ] || [ -z "${REGISTRY:-}${LOAD:-}" ] || exit 0
missing() { echo "load.sh: $1 is not on your PATH, and only it can load images into this cluster. Or name a registry that its nodes can reach: REGISTRY=registry.example.com/team" >&2; exit 1; }
with() { command -v "$1" > /dev/null || missing "$1"; [ -z "$archive" ] || "$@" >&2; }

if [ -n "${REGISTRY:-}" ]; then
  # Nodes keep an image that they have, so each build gets a tag of its own.
  pushed=$REGISTRY/$(basename "${name%:*}"):dev-$(sha256sum < "$archive" | cut -c1-12) plain=()
  if ! command -v buildah > /dev/null; then
    { docker load --quiet --input "$archive" && docker tag "$name" "$pushed" && docker push --quiet "$pushed"; } >&2 || exit
    echo "$pushed"; exit
  fi
  case $REGISTRY in localhost:*|127.*) plain=(--tls-verify=false);; esac
  store=$(mktemp -d); trap 'chmod -R u+w "$store"; rm -rf "$store"' EXIT   # layers have read-only folders
  b() { buildah --root "$store/root" --runroot "$store/run" --storage-driver vfs "$@" >&2; }
  b pull --quiet "docker-archive:$archive"
  b push --quiet "${plain[@]}" "$name" "docker://$pushed"
  echo "$pushed"; exit
fi
if [ -n "${LOAD:-}" ]; then $LOAD "$archive" >&2; echo "$name"; exit; fi

node=$(kubectl get nodes -o jsonpath='{.items[0].spec.providerID}')
profile=$(kubectl get nodes -o jsonpath='{.items[0].metadata.labels.minikube\.k8s\.io/name}')
state=$(dirname "${KUBECONFIG##*:}")                 # of a test cluster of this repository
case $node in
  kind://*) node=${node#kind://*/}; with kind load image-archive "$archive" --name "${node%%/*}";;
  k3s://k3d-*) node=${node#k3s://k3d-}; with k3d image import "$archive" --cluster "${node%-*-*}";;
  *)
    if [ -n "$profile" ]; then with minikube --profile "$profile" image load "$archive"
    elif [ -f "$state/cluster.env" ]; then with env STATE="$state" "$(dirname "$0")/../cluster/image-load.sh" "$archive"
    else
      echo "load.sh: how do images get to the nodes of this cluster? It is none of kind, k3d and minikube. Name a registry that its nodes can reach," >&2
      echo "  REGISTRY=registry.example.com/team, or a command that takes an archive, such as LOAD='sudo k3s ctr images import'" >&2
      exit 1
    fi;;
esac
echo "$name"
