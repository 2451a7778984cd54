#!/bin/bash
# down.sh: takes away what the demonstration made, and nothing else.
set -euo pipefail; cd "$(dirname "$0")/../.."
record=${DEMO:-$PWD/.demo}
[ -f "$record/made" ] || { echo "there is nothing to take away: no demonstration was run from this clone"; exit 0; }
unset cluster namespace class installed where        # only the record counts
. "$record/made"
if [ -n "${cluster:-}" ]; then
  e2e/cluster/down.sh && rm -r "$record"
  exit
fi
export KUBECONFIG PATH
if ! kubectl --request-timeout=10s get --raw /version > /dev/null; then
  echo "$where does not answer. If it is gone, nothing is left to take away: rm -r $record" >&2
  exit 1
fi
if [ -n "${namespace:-}" ]; then
  kubectl delete namespace "$namespace" --ignore-not-found --timeout=120s
fi
# Kubernetes could not create the pods of a StatefulSet whose class is gone.
if [ -n "${class:-}" ]; then
  used=$(kubectl get statefulsets -A -o jsonpath='{..priorityClassName}')
  if [[ " $used " = *" $class "* ]]; then
    echo "The PriorityClass $class stays, because another StatefulSet uses it by now." >&2
  else
    kubectl delete priorityclass "$class" --ignore-not-found
  fi
fi
if [ -n "${installed:-}" ]; then
  others=$(kubectl get namespaces -l stateful-guardian.io/enabled=true -o jsonpath='{.items[*].metadata.name}')
  if [ -n "$others" ]; then
    echo "The guardian stays installed, because it guards other namespaces by now: $others" >&2
    echo "To remove it: guardian disable each of them, then kubectl delete -k manifests/overlays/dev" >&2
  else
    kubectl delete -k manifests/overlays/dev --ignore-not-found --timeout=120s
  fi
fi
rm -r "$record"
