# shellcheck shell=bash disable=SC2034,SC2154 # The files of this folder share their variables.
# What the kubelet does on both sides, and what the controller does on the guarded one.
declare -A released_version=([postgres-basic]=4 [postgres]=5) init_script=([postgres-basic]=check-data.sh [postgres]=follow.sh)
# What the ledger knows of each pod: the last answer of `reserve`, the last measurement, and the number of recreations.
declare -A answer_of measurement_of recreations_of

is_guarded() { [[ $1 = guarded* ]]; }
current_policy() { echo "$policy${RELEASED:+@${released_version[$policy]}}"; }

run_init() {
  local from
  if $has_released_init; then from=$policy@${released_version[$policy]}; else from=$(current_policy); fi
  in_pod "$1" sh -c 'rm -rf /guardian/*'
  hook "$1" "$from" "${init_script[$policy]}" init &> "$1-init.log"
}

# replace_pod POD MODE
replace_pod() {
  stop_container "$@"
  if is_guarded "$1"; then
    touch "$1.initializes"
    run_init "$1" || return
    rm "$1.initializes"
  fi
  start_container "$1"
}

check_pod() {
  local answer
  has_process "$1" || return 0
  answer=$(hook "$1" "$(current_policy)" reserve.sh reserve) || note "  the check of $1 has failed"
  answer_of[$1]=${answer:-${answer_of[$1]:-}}
  measurement_of[$1]=$(df -B1 --output=used,avail "$1.volume" | tail -n 1)
}

check() {
  check_pod guarded
  if has_standby; then check_pod guarded-standby; fi
}

controller_recreates() {
  is_guarded "$1" && ((${recreations_of[$1]:-0} < 3)) || return 1
  # shellcheck disable=SC2086 # The measurement has two numbers.
  "$RECREATES" "${answer_of[$1]:-}" ${measurement_of[$1]} < "$1.log"
}

# Does what happens without a person after a crash, and fails if the server stays down.
revive() {
  # The kubelet repeats an init container that has failed.
  if [ -e "$1.initializes" ]; then replace_pod "$1" immediate || [ ! -e "$1.initializes" ] || return 1; fi
  await_server "$1" && return
  if has_process "$1" && is_guarded "$1"; then
    check_pod "$1"
    await_server "$1" && return
  fi
  # A liveness probe ends a server that goes round in circles.
  stop_container "$1" immediate
  start_container "$1" && return
  while controller_recreates "$1"; do
    note "  $1 is recreated"
    recreations_of[$1]=$((${recreations_of[$1]:-0} + 1))
    replace_pod "$1" immediate && return
  done
  stop_container "$1" immediate
  return 1
}

# Prints what `guardian status` has of the primary.
findings() {
  echo "${answer_of[guarded]}"
  hook guarded "$(current_policy)" inspect.sh inspect || true
}

begin_guarding() {
  local pod pods=(guarded)
  [ "$standby" = none ] || pods+=(guarded-standby)
  restart
  for pod in "${pods[@]}"; do
    ! $has_point_in_time || hook "$pod" postgres-commands server.sh tasks.keep GUARDIAN_STEP=keep GUARDIAN_MEGABYTES=129 > /dev/null
  done
  await_standby guarded
  check
}
