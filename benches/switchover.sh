#!/bin/bash
# switchover.sh [EXAMPLE...]: the pause that the clients of `guardian drill` see when the primary is evicted, divided into phases, on the
# cluster of KUBECONFIG. Each figure is the median of ROUNDS (5), with the lowest and the highest value. The client and the cluster must
# have the same clock. GUARDIAN is another binary.
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -gt 0 ] || set -- postgres redis-failover
guardian=${GUARDIAN:-guardian} work=$(mktemp -d) watch='' incidents=()
trap '[ -z "$watch" ] || kill "$watch"; rm -rf "$work"' EXIT
for _ in $(seq "${ROUNDS:-5}"); do incidents+=(--incident evict:primary); done

# Writes a line whenever a Service for the primary gets an endpoint: the time, the namespace and the pod.
exec 3< <(exec kubectl get endpointslices --all-namespaces --watch-only \
  -o jsonpath='{.metadata.labels.kubernetes\.io/service-name} {.metadata.namespace} {.endpoints[*].targetRef.name}{"\n"}')
watch=$!
while read -r service namespace pod <&3; do
  if [[ $service == *-primary && -n $pod ]]; then echo "{\"at\": $EPOCHREALTIME, \"namespace\": \"$namespace\"}"; fi
done > "$work/endpoints" &

row() { printf '%-16s%20s%20s%20s%20s%14s\n' "$@"; }

row DATABASE 'LONGEST PAUSE' 'UNTIL HOOK ENDS' 'UNTIL ENDPOINT' 'UNTIL NEXT WRITE' 'WRITES LOST'
for example; do
  cp "examples/$example/policy.yaml" "$work/policy.yaml"
  "$guardian" drill --skip-isolation-test -f "examples/$example/statefulset.yaml" -f "$work/policy.yaml" "${incidents[@]}" -o json > "$work/report"
  jq -r --slurpfile endpoints "$work/endpoints" '
    def time: capture("(?<whole>[^.Z]*)(?<part>\\.[0-9]*)?") | (.whole + "Z" | fromdate) + ("0" + (.part // "") | tonumber);
    def spread: map(. * 100 | round / 100) | sort | "\(.[(length - 1) / 2 | floor]) (\(.[0])-\(.[-1]))";
    .namespace as $namespace
    | .incidents[1:]
    | map((.clients | max_by(.longestPauseMs)) as $client
      | ($client.pauseBegan | time) as $began
      | ($began + $client.longestPauseMs / 1000) as $ended
      | (.history | map(select(.hook == "switchover")) | last.at | time) as $hook
      | ($endpoints | map(select(.namespace == $namespace and .at > $hook and .at < $ended).at) | first // $hook) as $endpoint
      | {times: [$ended - $began, $hook - $began, $endpoint - $hook, $ended - $endpoint], lost})
    | (map(.times) | transpose | map(spread)) + [map(.lost) | add] | @tsv' "$work/report" |
    while IFS=$'\t' read -r -a figures; do row "$example" "${figures[@]}"; done
done
