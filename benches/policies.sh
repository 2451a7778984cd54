#!/bin/bash
# policies.sh [EXAMPLE...]: drills the example of each built-in policy with and without the guardian, on the cluster of KUBECONFIG,
# and prints one row for each incident. The cluster needs the images of the databases. INCIDENTS replaces the drill's usual
# incidents, TIMEOUT (3m) limits each one, and GUARDIAN is another binary. REPORTS is a folder that keeps the reports.
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -gt 0 ] || set -- examples/*/
guardian=${GUARDIAN:-guardian} work=$(mktemp -d)
reports=${REPORTS:-$work}
trap 'rm -rf "$work"' EXIT

# Exit code 3 means that a write was lost or that the StatefulSet did not recover, which is a result here.
drill() { # example, options...
  "$guardian" drill -f "examples/$1" ${INCIDENTS:+--incident "$INCIDENTS"} --timeout "${TIMEOUT:-3m}" "${@:2}" -o json || [ $? = 3 ]
}

row() { printf '%-18s%-22s%-36s%s\n' "$@"; }

row POLICY INCIDENT 'GUARDED: PAUSE, LOST WRITES' 'UNGUARDED: PAUSE, LOST WRITES'
for example; do
  name=$(basename "$example")
  drill "$name" > "$reports/$name.guarded.json"
  drill "$name" --without-guardian > "$reports/$name.unguarded.json"
  jq -r --slurp '
    def result:
      if .result == "skipped" then "skipped"
      elif .wholeAfterMs == null then "did not recover, \(.lost // "?")"
      else "\((.longestPauseMs // 0) / 100 | round / 10) s, \(.lost // "?")" end;
    map(.incidents | map(select(.incident | IN("start", "guardian-removed") | not))) | transpose[]
    | [.[0].incident] + map(result) | @tsv' "$reports/$name".{guarded,unguarded}.json |
    while IFS=$'\t' read -r -a cells; do row "$name" "${cells[@]}"; done
done
