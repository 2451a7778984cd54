#!/bin/bash
# Runs stages of stages.sh. Its summary has the time of each stage, each retried test, and each stage that is still due.
#
#   check      for `make check`: the stages that always run, and those whose files have changed
#   ci         for CI: those, and in the spare time the stages whose last pass is the oldest
#   all        every stage that is due. MINUTES limits its time. After a late fix, TESTED names the commit before it,
#              whose passes are kept for the stages that the fix cannot break
#   STAGE...   these stages, also if they have passed. After `--`, every word is the name of a stage
#   due        runs nothing, and lists the stages that are due
#
# With RELEASE=1, a sampled stage is due like any other.
# `check` and `ci` stop at the first failure. The others continue, and write their results into the record.
# It exits with 1 after a failure. `all` and `due` exit with 3 if a stage is still due for another reason.
set -euo pipefail
cd "$(dirname "$0")/.."

stages=()
declare -A seconds when command files scope has_run left_out
stage() { stages+=("$1") && seconds[$1]=$2 when[$1]=$3 command[$1]=$4 files[$1]=${*:5} scope[$1]=${next_scope:-}; }
. .ci/stages.sh
. .ci/record.sh

# A stage that is not mandatory starts only if its usual time fits into these minutes. In CI, a stage whose files have changed may use
# more of the 90 minutes that a run is allowed.
minutes_of_check=15 minutes_of_ci=45 minutes_of_ci_for_changes=75
# With cold caches, such a stage can take several times as long. CI stops it after these seconds of the run, and it stays due.
seconds_until_stop=${STOP_AFTER_SECONDS:-5040}

work=$(mktemp -d)
export RETRIED=$work/retried PATH=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/tools/bin:$PATH
# Some stages cut off nodes and remove the guardian, so they never run on a cluster that the shell happens to point to.
unset KUBECONFIG MAKEFLAGS MAKELEVEL
mode=$* times=() failed=() cluster=unprepared owns_cluster='' stop_at=
[ "${1:-}" != -- ] || shift

refuse() { echo "$1" >&2 && exit 2; }
clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }
continues_after_failure() { [[ $mode != check && $mode != ci ]]; }
needs_cluster() { [[ ${command[$1]} = e2e/suite.sh* ]]; }

# It fails with 124 if the command was stopped at `stop_at`.
timed() { # name, command
  local began=$SECONDS result=passed limit=()
  printf '\n=== %s: %s\n' "$1" "$2"
  [ -z "$stop_at" ] || limit=(timeout --kill-after 30 $((stop_at > SECONDS ? stop_at - SECONDS : 1)))
  "${limit[@]}" bash -c "$2" || result=FAILED
  if [[ $result = FAILED && -n $stop_at ]] && ((SECONDS >= stop_at)); then result=stopped; fi
  times+=("$(printf '%-26s %6s  %s' "$1" "$(clock $((SECONDS - began)))" $result)")
  [ $result != stopped ] || return 124
  [ $result = passed ] || { failed+=("$1") && return 1; }
}

prepare_cluster() { # stage
  if [ -z "$owns_cluster" ]; then
    if e2e/cluster/status.sh --quiet > /dev/null 2>&1; then owns_cluster=no; else owns_cluster=yes; fi
  fi
  if timed cluster-up e2e/prepare.sh; then cluster=ready; else cluster=broken; fi
  forget_digests_if_edited "$1"
}

remove_own_cluster() { [ "$owns_cluster" != yes ] || e2e/cluster/down.sh || true; }

run() { # stage
  [ -z "${has_run[$1]:-}" ] || return 0
  if needs_cluster "$1" && [ $cluster = unprepared ]; then prepare_cluster "$1"; fi
  if needs_cluster "$1" && [ $cluster = broken ]; then
    left_out[$1]="the cluster has not started"
  elif has_run[$1]=yes && timed "$1" "${command[$1]}"; then
    alone log_result "$1" "${own_digest[$1]:-}"
  elif [ $? = 124 ]; then
    has_run[$1]='' left_out[$1]="it was stopped at the end of the run"
  else
    alone log_result "$1" FAILED
    # The failed test may have left a node cut off, or another version of the guardian installed.
    if needs_cluster "$1"; then remove_own_cluster && cluster=unprepared; fi
  fi
  if continues_after_failure; then alone update_record; elif [ ${#failed[@]} != 0 ]; then exit 1; fi
}

run_if_it_fits() { # stage, minutes
  # One minute is kept for a stage that is slower than usual, and for taking the cluster down.
  if ((SECONDS + seconds[$1] <= ($2 - 1) * 60)); then run "$1"; else left_out[$1]="it does not fit into $2 minutes"; fi
}

# Prints the stages in this state that `check` and `ci` may choose.
in_state() { # state
  local name
  for name in "${stages[@]}"; do
    [[ -n ${has_run[$name]:-} || ${when[$name]} = request || $(state_of "$name") != "$1" ]] || echo "$name"
  done
}

# The stages that this branch changes come first. Otherwise the oldest pass does, so that a stage that was left out moves up.
run_changed() { # minutes
  local name changed own=() others=()
  mapfile -t changed < <(in_state changed)
  for name in $(oldest_first "${changed[@]}"); do
    if is_changed_on_this_branch "$name"; then own+=("$name"); else others+=("$name"); fi
  done
  for name in "${own[@]}" "${others[@]}"; do run_if_it_fits "$name" "$1"; done
}

run_mandatory() {
  local name
  for name in "${stages[@]}"; do
    [ "${when[$name]}" != always ] || run "$name"
    [[ $mode/${when[$name]} != ci/ci || $(state_of "$name") = passed ]] || run "$name"
  done
}

run_oldest() { # minutes
  local name due
  mapfile -t due < <(in_state due && in_state covered)
  for name in $(oldest_first "${due[@]}"); do run_if_it_fits "$name" "$1"; done
}

run_all() {
  local name
  # The mandatory stages cover the whole product, so any fix can break them.
  [ -z "${TESTED:-}" ] || for name in "${stages[@]}"; do
    [[ ${when[$name]} = always || ${when[$name]} = ci ]] || alone keep_pass "$name" "$TESTED"
  done
  for name in "${stages[@]}"; do ! is_due "$name" || run_if_it_fits "$name" $((10#${MINUTES:-100000})); done
  alone update_record
  # The code may have been edited during the run.
  compute_digests "${stages[@]}"
}

# Fails if it has listed a stage.
list_due() { # stages...
  local name state last why changed=() count=0 total=0
  for name; do
    state=$(state_of "$name") last=$(last_pass_time "$name")
    [[ $state != passed && $state != covered && ( -z ${has_run[$name]:-} || $mode = all ) ]] || continue
    why="it last passed at ${last%:*}"
    [ "$last" != - ] || why="it has no pass"
    if has_failed_last "$name"; then why="its last run has FAILED"; elif [ "$state" = changed ]; then why+=", and its files have CHANGED"; fi
    [ "$state" != changed ] || changed+=("$name")
    printf 'Due: %-26s %s\n' "$name" "$why${left_out[$name]:+; ${left_out[$name]}}"
    count=$((count + 1)) total=$((total + seconds[$name]))
  done
  [ ${#changed[@]} = 0 ] || echo "Run the changed stages with: make stages STAGES='${changed[*]}'"
  [ $count = 0 ] || { echo "$count of $# stages are due. \`make test-all\` runs them in about $(((total + 59) / 60)) minutes." && return 1; }
}

count_passes() {
  local name ran=0 kept=0 covered=0
  for name in "${stages[@]}"; do
    case $(state_of "$name") in
      passed) if is_kept "$name"; then kept=$((kept + 1)); else ran=$((ran + 1)); fi ;;
      covered) covered=$((covered + 1)) ;;
    esac
  done
  echo "Of ${#stages[@]} stages, $ran ran and passed on this code, and $kept were kept from earlier commits."
  [ $covered = 0 ] || echo "$covered sampled stages passed only on earlier code. A release needs them too: make test-all RELEASE=1"
}

finish() {
  local status=$?
  remove_own_cluster
  if [ ${#times[@]} != 0 ]; then
    printf '\n=== Summary\n'
    printf '%s\n' "${times[@]}" "$(printf '%-26s %6s' total "$(clock $SECONDS)")"
    if [ -s "$RETRIED" ]; then echo "Retried after a timeout:" && sed 's/^/  /' "$RETRIED"; else echo "No test was retried."; fi
  fi
  if ! list_due "${wanted[@]}" && [[ $status = 0 && ( $mode = all || $mode = due ) ]]; then status=3; fi
  [ ${#wanted[@]} != ${#stages[@]} ] || count_passes
  [ ${#failed[@]} = 0 ] || { echo "FAILED: ${failed[*]}" && status=1; }
  rm -rf "$work"
  exit $status
}

trap 'rm -rf "$work"' EXIT
case $mode in check | ci | all | due) wanted=("${stages[@]}") ;; *) wanted=("$@") ;; esac
for name in "${wanted[@]:-}"; do
  [[ -n $name && -n ${command[$name]:-} ]] || refuse "There is no stage '$name'. Name some of: ${stages[*]}"
done
[[ ${MINUTES:-1} =~ ^[0-9]+$ ]] || refuse "MINUTES=$MINUTES is not a whole number of minutes"
for variable in BASE TESTED; do
  [ -z "${!variable:-}" ] || git cat-file -e "${!variable}^{commit}" 2> /dev/null || refuse "$variable=${!variable} is not a commit of this clone"
done
compute_digests "${stages[@]}"

trap finish EXIT
# A test runner takes an interrupt for a failure. Without this, the run would continue with the next stage.
trap 'exit 130' INT TERM
case $mode in
  check) prefetch; run_mandatory; run_changed $minutes_of_check ;;
  ci) prefetch; run_mandatory; stop_at=$seconds_until_stop; run_changed $minutes_of_ci_for_changes; run_oldest $minutes_of_ci ;;
  all) prefetch; run_all ;;
  due) ;;
  *) for name in "${wanted[@]}"; do run "$name"; done ;;
esac
