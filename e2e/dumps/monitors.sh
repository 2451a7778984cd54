# shellcheck shell=bash
# Talks to the monitor of a policy as the runner does, and compares its replies with the scripts of the checks.

# start_monitor POD POLICY [VARIABLE=VALUE...]
start_monitor() {
  local text
  monitored=("$@") text=$(script_of "$2" monitor.sh)
  local interpreter=${text%%$'\n'*}
  exec 7>&- 8<&-
  rm -f monitor.in monitor.out
  mkfifo monitor.in monitor.out
  in_pod "$1" GUARDIAN_HOOK=monitor "${@:3}" "${interpreter#??}" -c "$text" < monitor.in > monitor.out 2>> monitor.log &
  exec 7<> monitor.in 8< monitor.out
}

# ask_monitor CHECK prints the whole reply, or `ended`.
ask_monitor() {
  local line
  echo "$1" >&7
  while IFS='' read -r -t 60 -u 8 line || { [ $? -lt 128 ] || die "the monitor hangs at $1"; false; }; do
    echo "$line"
    [[ $line != 'monitor: '* ]] || return 0
  done
  echo ended
}

# agrees SCRIPT CHECK... expects the monitor to answer by itself, with what the script prints.
agrees() {
  local check expected
  for check in "${@:2}"; do
    expected=$(hook "${monitored[@]:0:2}" "$1" "$check" "${monitored[@]:2}" && echo 'monitor: ok')
    ask_monitor "$check" | diff <(echo "$expected") - || die "the monitor of ${monitored[1]} differs from $1 at $check"
  done
}

# state_follows CHECK COMMAND... expects a state that stays the same until the command runs.
state_follows() {
  local before
  before=$(ask_monitor "$1")
  [[ $before = 'monitor: state '* && $(ask_monitor "$1") = "$before" ]] || die "$1 has no steady state: $before"
  "${@:2}" > /dev/null
  [ "$(ask_monitor "$1")" != "$before" ] || die "the state of $1 ignores: ${*:2}"
}

is_left_to_script() { [[ $(ask_monitor "$1") =~ ^(ended|monitor: run)$ ]]; }

# never_hides CHECK COMMAND... starts a new monitor, and expects it to stop answering after the command.
never_hides() {
  start_monitor "${monitored[@]}"
  prints 'monitor: ok$' ask_monitor "$1"
  "${@:2}" > /dev/null
  # A monitor logs in again after two minutes, which must not be what shows the fault.
  for _ in $(seq 100); do
    if is_left_to_script "$1"; then return; fi
    sleep 0.3
  done
  die "the monitor of ${monitored[1]} hides this from $1: ${*:2}"
}
