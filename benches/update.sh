#!/bin/bash
# update.sh [EXAMPLE...]: the longest pause that the clients of `guardian drill` see while the databases of examples/ are updated, while
# the primary is evicted, and while its server is killed, on the cluster of KUBECONFIG. Each database runs first with the StatefulSet's
# own update strategy, and then with the guarded one. Each line is the median of ROUNDS (3), with the lowest and the highest value.
# INCIDENTS names other incidents, and GUARDIAN another binary.
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -gt 0 ] || set -- redis-failover postgres etcd galera
guardian=${GUARDIAN:-guardian} incidents=()
for incident in ${INCIDENTS:-update evict:primary crash:primary}; do
  for _ in $(seq "${ROUNDS:-3}"); do incidents+=(--incident "$incident"); done
done

policy() { # example, strategy
  cat "examples/$1/policy.yaml"
  [ "$2" != own ] || ! grep -q '^update:' "engines/$1/policy.yaml" || echo '    without: [update]'
}

row() { printf '%-16s%-10s%-16s%24s%14s\n' "$@"; }

row DATABASE STRATEGY INCIDENT 'LONGEST PAUSE' 'WRITES LOST'
for example; do
  for strategy in own guarded; do
    policy "$example" $strategy | "$guardian" drill --skip-isolation-test -f "examples/$example/statefulset.yaml" -f - "${incidents[@]}" -o json |
      jq -r '.incidents[1:] | map(select(.longestPauseMs)) | group_by(.incident)[]
        | (map(.longestPauseMs / 100 | round / 10) | sort) as $pauses
        | [.[0].incident, "\($pauses[($pauses | length - 1) / 2 | floor]) s (\($pauses[0])-\($pauses[-1]))", (map(.lost) | add)] | @tsv' |
      while IFS=$'\t' read -r incident pause lost; do row "$example" $strategy "$incident" "$pause" "$lost"; done
  done
done
