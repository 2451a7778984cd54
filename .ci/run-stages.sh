#!/bin/bash
# run-stages.sh check | ci | all | STAGE...: runs the stages of stages.sh for `make check`, for CI, for `make test-all`, or those
# that are named. It stops at the first failure. Its summary has the time of each stage, each retried test, and what was left out.
set -euo pipefail
cd "$(dirname "$0")/.."
. .ci/select.sh
. .ci/stages.sh

# A stage that is not mandatory starts only if its usual time fits into these minutes. In CI, a stage whose files are known to
# have changed may use more of the 90 minutes that a run is allowed.
declare -A minutes_if_changed=([check]=15 [ci]=75) minutes_if_unknown=([check]=15 [ci]=45)

work=$(mktemp -d)
export RETRIED=$work/retried PATH=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/tools/bin:$PATH
# Some stages cut off nodes and remove the guardian, so they never run on a cluster that the shell happens to point to.
unset KUBECONFIG MAKEFLAGS MAKELEVEL
declare -A has_run left_out
times=() cluster=unused

clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }

timed() { # name, command
  local began=$SECONDS result=passed
  printf '\n=== %s: %s\n' "$1" "$2"
  bash -c "$2" || result=FAILED
  times+=("$(printf '%-20s %6s  %s' "$1" "$(clock $((SECONDS - began)))" $result)")
  [ $result = passed ] || exit 1
}

run() { # stage
  [ -z "${has_run[$1]:-}" ] || return 0
  if [[ ${command[$1]} = e2e/suite.sh* && $cluster = unused ]]; then
    if e2e/cluster/status.sh --quiet > /dev/null 2>&1; then cluster=found; else cluster=started; fi
    timed cluster-up e2e/prepare.sh
  fi
  has_run[$1]=yes
  timed "$1" "${command[$1]}"
  # With NEWEST, the databases are other versions than those of the stage.
  [ -n "${NEWEST:-}" ] || remember_pass "$1"
}

run_if_it_fits() { # stage, minutes, why it should run
  # One minute is kept for a stage that is slower than usual, and for taking the cluster down.
  if ((SECONDS + seconds[$1] <= ($2 - 1) * 60)); then run "$1"; else left_out[$1]="$3, but it does not fit into $2 minutes"; fi
}

run_selection() { # check or ci
  local -n when=in_$1
  local name mandatory=() changed=() affected=() unknown=() spare=() in_turn=() turn_is_taken=
  for name in "${stages[@]}"; do
    [ "${when[$name]}" != in-turn ] || in_turn+=("$name")
    case ${when[$name]}/$(state_of "$name") in
      always/*) mandatory+=("$name") ;;
      never/*) left_out[$name]="it is not part of this run" ;;
      usually/unchanged) spare+=("$name") ;;
      */unchanged) left_out[$name]="its files have not changed" ;;
      */changed) changed+=("$name") ;;
      */affected) affected+=("$name") ;;
      */unknown) unknown+=("$name") ;;
    esac
  done
  for name in "${mandatory[@]}"; do run "$name"; done
  for name in $(newest_first "${changed[@]}"); do run_if_it_fits "$name" "${minutes_if_changed[$1]}" "its files have CHANGED"; done
  # Many stages share these files, so only one of them may prolong the run.
  if [ ${#affected[@]} != 0 ]; then run_if_it_fits "$(whose_turn "${affected[@]}")" "${minutes_if_changed[$1]}" "files that it shares have changed"; fi
  for name in "${in_turn[@]}"; do turn_is_taken+=${has_run[$name]:-}; done
  if [ ${#in_turn[@]} != 0 ] && [ -z "$turn_is_taken" ]; then
    run_if_it_fits "$(whose_turn "${in_turn[@]}")" "${minutes_if_changed[$1]}" "it is its turn"
  fi
  for name in "${affected[@]}"; do run_if_it_fits "$name" "${minutes_if_unknown[$1]}" "files that it shares have changed"; done
  for name in $(newest_first "${unknown[@]}"); do run_if_it_fits "$name" "${minutes_if_unknown[$1]}" "its files may have changed"; done
  for name in "${spare[@]}"; do run_if_it_fits "$name" "${minutes_if_unknown[$1]}" "it usually runs"; done
}

summary() {
  local name due=() unreached=()
  printf '\n=== Summary\n'
  printf '%s\n' "${times[@]}" "$(printf '%-20s %6s' total "$(clock $SECONDS)")"
  if [ -s "$RETRIED" ]; then echo "Retried after a timeout:" && sed 's/^/  /' "$RETRIED"; else echo "No test was retried."; fi
  for name in "${wanted[@]}"; do
    [ -z "${has_run[$name]:-}" ] || continue
    if [ -n "${left_out[$name]:-}" ]; then printf 'Left out: %-20s %s\n' "$name" "${left_out[$name]}"; else unreached+=("$name"); fi
    [[ ${left_out[$name]:-} != *"does not fit"* ]] || due+=("$name")
  done
  [ ${#unreached[@]} = 0 ] || echo "The run ended before: ${unreached[*]}"
  [ ${#due[@]} = 0 ] || echo "Run what did not fit with: make stages STAGES='${due[*]}'"
}

finish() {
  [ $cluster != started ] || e2e/cluster/down.sh || true
  [ ${#times[@]} = 0 ] || summary
  rm -rf "$work"
}
trap finish EXIT

case $* in check | ci | all) wanted=("${stages[@]}") ;; *) wanted=("$@") ;; esac
for name in "${wanted[@]:-}"; do
  [[ -n $name && -n ${command[$name]:-} ]] || { echo "There is no stage '$name'. Name some of: ${stages[*]}" >&2; exit 2; }
done
take_snapshot "$work/index"
case $* in check | ci | all) prefetch ;; esac
case $* in check | ci) run_selection "$1" ;; *) for name in "${wanted[@]}"; do run "$name"; done ;; esac
