#!/bin/bash
# policies.sh [EXAMPLE...]: drills the example of each built-in policy with and without the guardian, on the cluster of KUBECONFIG,
# and prints one row for each incident. The two kinds take turns. The cluster needs the images of the databases.
#
#   INCIDENTS  crash,update by default, which apply to every policy
#   ROUNDS     drills of each kind (5). A figure is the median of all its incidents, with the lowest and the highest value
#   REPEAT     how often each drill causes the incidents (1). That is faster than as many rounds, which each install the database
#   WRITES     the timeout of a write (1s). With the usual 5 s, a pause mostly shows whether a write has met the failing pod. The clients of
#              Kafka, ZooKeeper and MongoDB may take longer than that to start, so they keep theirs
#   TIMEOUT    the time in which a database has to recover (3m)
#   REPORTS    a folder that keeps the reports. A drill whose report is there already is not repeated
#   GUARDIAN   another binary
set -euo pipefail
cd "$(dirname "$0")/.."
[ $# -gt 0 ] || set -- examples/*/
guardian=${GUARDIAN:-guardian} work=$(mktemp -d)
reports=${REPORTS:-$work}
incidents=$(for _ in $(seq "${REPEAT:-1}"); do echo "${INCIDENTS:-crash,update}"; done | paste -sd,)
trap 'rm -rf "$work"' EXIT

# An example that needs options of `guardian new` names them in a comment.
policy_of() { # example
  local manifests=examples/$1/statefulset.yaml options
  read -ra options <<< "$(sed -n 's/^# new: //p' "$manifests")"
  if [ ${#options[@]} = 0 ]; then cat "examples/$1/policy.yaml"; else "$guardian" new -f "$manifests" "${options[@]}"; fi
}

# Exit code 3 means that a write was lost or that the StatefulSet did not recover, which is a result here.
drill() { # example, kind of report, options...
  local report=$reports/$1.$2.$round.json writes=(--write-timeout "${WRITES:-1s}")
  case $1 in kafka* | zookeeper* | mongodb*) writes=();; esac
  [ ! -s "$report" ] || return 0
  policy_of "$1" | "$guardian" drill --skip-isolation-test -f "examples/$1/statefulset.yaml" -f - \
    --incident "$incidents" --timeout "${TIMEOUT:-3m}" "${writes[@]}" "${@:3}" -o json > "$work/report" || [[ $? = [34] ]]
  mv "$work/report" "$report"
}

row() { printf '%-18s%-22s%-36s%s\n' "$@"; }

row POLICY INCIDENT 'GUARDED: PAUSE, LOST WRITES' 'UNGUARDED: PAUSE, LOST WRITES'
for example; do
  name=$(basename "$example")
  for round in $(seq "${ROUNDS:-5}"); do
    drill "$name" guarded
    drill "$name" unguarded --without-guardian
  done
  jq -rn --slurpfile guarded <(cat "$reports/$name".guarded.*.json) --slurpfile unguarded <(cat "$reports/$name".unguarded.*.json) '
    def problem:
      if .why == "the StatefulSet has not recovered" then "broken before this incident"
      elif . == null or .result == "skipped" then "skipped"
      elif .wholeAfterMs == null then "did not recover"
      else empty end;
    def pauses: map((.longestPauseMs // 0) / 100 | round / 10) | sort | "\(.[(length - 1) / 2 | floor]) s (\(.[0])-\(.[-1]))";
    def result: "\(first(.[] | problem) // pauses), \(map(.lost) | add // "?")";
    def incidents: .[].incidents[] | select(.incident | IN("start", "guardian-removed") | not);
    ([$guarded | incidents.incident] | unique[]) as $name
    | [$name, ($guarded, $unguarded | [incidents | select(.incident == $name)] | if . == [] then [null] else . end | result)] | @tsv' |
    while IFS=$'\t' read -r -a cells; do row "$name" "${cells[@]}"; done
done
