#!/bin/bash
# Starts the pods that a provider runs in a cluster, and denies all other traffic in the namespaces that exist. up.sh calls it.
set -euo pipefail
# shellcheck source=/dev/null
. "$(dirname "$0")/../env.sh"
# shellcheck source=/dev/null
. "$HERE/archive.sh"
T=$(mktemp -d)
trap 'rm -rf "$T"' EXIT

mkdir "$T/done"
install -D -t "$T/root/bin" "$PROVIDER/"{konnectivity-agent,local-path-provisioner}
pack "$T/root" add-ons "{$ENV}" provider/add-ons:1
"$HERE/image-load.sh" "$T/done/add-ons.tar"

kubectl -n kube-system create secret generic konnectivity-agent --from-file={"$PKI/ca.crt","$PKI/konnectivity-agent."{crt,key}} > /dev/null
sed "s|@NODE0_IP@|$(node_ip 0)|" "$HERE/managed/add-ons.yaml" | kubectl apply -f - > /dev/null
for namespace in $(kubectl get namespaces -o jsonpath='{..metadata.name}'); do
  kubectl -n "$namespace" apply -f "$HERE/managed/default-deny.yaml" > /dev/null
done
kubectl -n kube-system wait --for=condition=Available deployment --all --timeout=180s > /dev/null
say "Konnectivity and local-path-provisioner"
