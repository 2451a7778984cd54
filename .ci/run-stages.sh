#!/bin/bash
# Runs stages of stages.sh, and writes nothing into the repository. Its summary has the time of each stage, and each retried test.
#
#   ci         the fixed stages, and then the shard that the commit's hash chooses. SHARD names another one
#   all        every stage. FROM names the stage with which it begins, to continue an earlier run
#   STAGE...   these stages. After `--`, every word is the name of a stage
#
# `ci` stops at the first failure, and the others continue. The script exits with 1 after a failure.
set -euo pipefail
cd "$(dirname "$0")/.."

stages=()
declare -A tier command
stage() { stages+=("$1") && tier[$1]=$3 command[$1]=$4; }
. .ci/stages.sh

work=$(mktemp -d)
export RETRIED=$work/retried PATH=${XDG_CACHE_HOME:-$HOME/.cache}/stateful-guardian/tools/bin:$PATH
# Some stages cut off nodes and remove the guardian, so they never run on a cluster that the shell happens to point to.
unset KUBECONFIG MAKEFLAGS MAKELEVEL
mode=$* chosen=() times=() failed=() cluster=unprepared owns_cluster='' shard='' running=''

refuse() { echo "$1" >&2 && exit 2; }
clock() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }
needs_cluster() { [[ ${command[$1]} = e2e/suite.sh* ]]; }
require_stage() { [[ -n $1 && -n ${command[$1]:-} ]] || refuse "There is no stage '$1'. Name some of: ${stages[*]}"; }

choose_for_ci() {
  local name shards
  shards=$(printf '%s\n' "${tier[@]}" | sort -n | tail -n 1)
  shard=${SHARD:-$((0x$(git rev-parse --short=7 HEAD) % shards + 1))}
  [[ $shard =~ ^[1-9][0-9]?$ && $shard -le $shards ]] || refuse "SHARD=$shard is not a number from 1 to $shards"
  for name in "${stages[@]}"; do
    if [[ ${tier[$name]} = fixed || ${tier[$name]} = "$shard" ]]; then chosen+=("$name"); fi
  done
}

choose_all() {
  local name first=${FROM:-${stages[0]}}
  require_stage "$first"
  for name in "${stages[@]}"; do
    [ "$name" != "${only_in_ci:-}" ] || continue
    if [[ $name = "$first" || ${#chosen[@]} != 0 ]]; then chosen+=("$name"); fi
  done
}

choose_named() { # stages...
  local name
  [ "${1:-}" != -- ] || shift
  for name in "${@:-}"; do require_stage "$name"; done
  chosen=("$@")
}

timed() { # name, command
  local began=$SECONDS result=passed
  printf '\n=== %s: %s\n' "$1" "$2"
  bash -c "$2" || result=FAILED
  times+=("$(printf '%-26s %6s  %s' "$1" "$(clock $((SECONDS - began)))" $result)")
  [ $result = passed ]
}

prepare_cluster() {
  if [ -z "$owns_cluster" ]; then
    if e2e/cluster/status.sh --quiet > /dev/null 2>&1; then owns_cluster=no; else owns_cluster=yes; fi
  fi
  if timed cluster-up e2e/prepare.sh; then cluster=ready; else cluster=broken; fi
}

remove_own_cluster() { [ "$owns_cluster" != yes ] || e2e/cluster/down.sh || true; }

passes() { # stage
  if ! needs_cluster "$1"; then timed "$1" "${command[$1]}"; return; fi
  [ $cluster != unprepared ] || prepare_cluster
  [ $cluster = ready ] || return 1
  timed "$1" "${command[$1]}" && return
  # The failed test may have left a node cut off, or another version of the guardian installed.
  remove_own_cluster
  cluster=unprepared
  return 1
}

finish() {
  local status=$?
  remove_own_cluster
  printf '\n=== Summary\n'
  printf '%s\n' "${times[@]}" "$(printf '%-26s %6s' total "$(clock $SECONDS)")"
  if [ -s "$RETRIED" ]; then echo "Retried after a timeout:" && sed 's/^/  /' "$RETRIED"; else echo "No test was retried."; fi
  [ -z "$shard" ] || echo "Repeat this run with: SHARD=$shard .ci/run"
  [[ $mode != all || -z $running ]] || echo "Continue this run with: make test-all FROM=$running"
  if [ ${#failed[@]} != 0 ]; then
    echo "FAILED: ${failed[*]}. Repeat that with: make stages STAGES='${failed[*]}'"
    status=1
  fi
  rm -rf "$work"
  exit $status
}

trap 'rm -rf "$work"' EXIT
case $mode in
  ci) choose_for_ci ;;
  all) choose_all ;;
  *) choose_named "$@" ;;
esac
trap finish EXIT
# A test runner takes an interrupt for a failure. Without this, the run would continue with the next stage.
trap 'exit 130' INT TERM
# The programs of the test cluster are downloaded and compiled in the background, with the processor time that the first stages leave.
case $mode in ci | all) make --no-print-directory fetch ;; esac
for running in "${chosen[@]}"; do
  passes "$running" || failed+=("$running")
  [[ $mode != ci || ${#failed[@]} = 0 ]] || exit 1
done
running=''
