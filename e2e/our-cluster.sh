# shellcheck shell=bash
# Points kubectl and the tests to our own cluster. Scripts source it from the root of the repository.
eval "$(bash -c '. e2e/cluster/env.sh; printf "export KUBECONFIG=%q KUBECACHEDIR=%q PATH=%q" "$KUBECONFIG" "$KUBECACHEDIR" "$PATH"')"
