#!/bin/bash
# Enforces the NetworkPolicies of the pods on this node.
# shellcheck source=/dev/null
. "$(dirname "$0")/../env.sh"
until_ok kubectl get node "$NODE"
exec network-policies --kubeconfig "$KUBECONFIG" --node "$NODE" --services "$SVC_NET.0.0/16"
