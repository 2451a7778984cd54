# shellcheck shell=dash
# The generator puts these functions in front of a script, with a call of `use_programs`.
#
# A pipeline, a condition and an argument all hide the failure of a program, so that a script would go on with an empty answer. Here, each
# utility gets a function of its name, which ends the whole script instead. That takes a signal, because the call may be in a subshell. The
# script handles the signal after its current command, so no process loses its parent: PostgreSQL as process 1 would take that for a crash.

# use_programs REQUIRED OTHERS [CONSEQUENCE] fails at once if a required program is missing. It starts no process. `a/b` stands for either
# of two names. With a consequence, a missing or failing program ends the script with a warning and with success.
use_programs() {
  [ ! -d "${GUARDIAN_DIR:-/guardian}/shell" ] || PATH=$PATH:${GUARDIAN_DIR:-/guardian}/shell
  # The script itself may run in a subshell, in which $$ is the ID of the parent.
  { read -r script_pid _ < /proc/self/stat; } 2> /dev/null || script_pid=$$
  program_consequence=${3:-}
  # Descriptor 6 reaches the user also from a call whose errors are discarded.
  exec 6>&2
  trap '[ -n "$program_consequence" ] || exit 1; exit 0' USR1
  for _program in $1; do
    { command -v "${_program%/*}" || command -v "${_program#*/}"; } > /dev/null || stop_for_program "$_program" 127
  done
  for _program in $1 $2; do
    # The scripts expect a client of the database to fail, and some need its process ID.
    case $_program in psql | pg_dump* | */* | sleep) continue;; esac
    eval "$_program() { command $_program \"\$@\" || judge_program $_program \$? \"\$@\"; }"
  done
}

# judge_program PROGRAM CODE ARGUMENT... returns the exit code if it is an answer, such as "no match" or "no such file".
judge_program() {
  case "$1 $2 ${3:-}" in
    # The reader of its output has seen enough, or the time is up.
    "$1 141 "* | 'timeout 124 '*) return "$2";;
    timeout*) case $4 in psql | pg_* | *-cli | mongo*) program_works "$4" || stop_for_program "$4" "$2";; esac;;
    # It could not start, or was killed.
    "$1 12"[6-9]* | "$1 1"[3-9][0-9]*) stop_for_program "$1" "$2";;
    'awk 1 '* | 'grep 1 '* | 'grep 2 -'*s* | 'sed '?' -i') ;;
    # A filter has no reason to fail, unless its caller discards the errors because a file may be missing.
    awk* | cut* | grep* | head* | od* | sed* | sort* | tail* | 'tr '* | wc*) [ /dev/fd/2 -ef /dev/null ] || stop_for_program "$1" "$2";;
  esac
  program_works "$1" || stop_for_program "$1" "$2"
  return "$2"
}

# mawk has no --help, and an older BusyBox prints its help with the exit code 1.
program_works() {
  if [ "$1" = awk ]; then set -- awk 1; else set -- "$1" --help; fi
  case $(command "$@" < /dev/null 2>&1 && echo Usage:) in *Usage:*) ;; *) return 1;; esac
}

# stop_for_program PROGRAM CODE
stop_for_program() {
  unset -f "${1%%[-/]*}"
  _remedy="Use an image that has it, or add inject.shell to the policy and restart the pods."
  case $1 in psql | pg_* | init* | mongo* | *[-/]*) _remedy='Use an image that has it.';; esac
  _problem="The image lacks the program $1. $_remedy"
  if command -v "$1" > /dev/null; then
    _problem="The program $1 has failed with exit code $2. Check that it runs in this image, and that the container has memory and disk space."
  fi
  echo "${program_consequence:+Warning: $program_consequence }$_problem" >&6 || true
  kill -USR1 "$script_pid"
  exit 1
}
