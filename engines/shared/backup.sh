# shellcheck shell=sh
# The common parts of the tasks dump, load and verify. The script that includes this file has a function for each task, and `fail`.

# The first line of a dump is HEADER with the kind of the database. The number is the version of the format.
HEADER='-- stateful-guardian dump 1'
# shellcheck disable=SC2034 # Some formats mark their end themselves.
END_MARK='stateful-guardian: end of dump'
# This file exists from the first change that `load` makes until it has succeeded.
INCOMPLETE=/guardian/load-is-incomplete

# Ends a dump that has printed nothing yet. With this exit code, `guardian run` tries the next pod.
decline() {
  echo "$GUARDIAN_POD may have old data, so it makes no dump: $1." >&2
  exit 75
}

# read_header KIND reads the first line of the input, and leaves the words after KIND in `header_options`.
# shellcheck disable=SC2034 # Not every format has options.
read_header() {
  IFS='' read -r header || true
  case $header in
    "$HEADER $1" | "$HEADER $1 "*) header_options=${header#"$HEADER $1"};;
    *) fail "Standard input is not a dump of $1 that the task dump has written. Nothing was changed.";;
  esac
}

# refuse_data WHAT ends a load into a database that is in use.
refuse_data() { fail "The database already has data ($1). Nothing was changed. Load the dump into a new installation."; }

begin_load() { : > "$INCOMPLETE"; }

# fail_load REASON ends a load that has begun.
fail_load() { fail "The dump was not loaded completely: $1. Delete this installation with its PVCs before you try again."; }

# report_content COUNT SUMMARY ends `verify`.
report_content() {
  [ "$1" -gt 0 ] || fail "The database is empty: $2."
  echo "$2"
}

run_task() {
  case ${GUARDIAN_HOOK#tasks.} in
    dump) dump;;
    load)
      load
      rm "$INCOMPLETE";;
    verify)
      [ ! -e "$INCOMPLETE" ] || fail "The database is incomplete, because the task load has failed or is still running."
      verify;;
    *) fail "This script is for the tasks dump, load and verify, and not for $GUARDIAN_HOOK.";;
  esac
}
