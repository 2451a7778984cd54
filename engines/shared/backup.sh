# shellcheck shell=sh
# The common parts of the tasks dump, load, verify and inventory. The script that includes this file has a function for each task, and `fail`.
#
# GUARDIAN_DATABASE names the one database that `load` restores. With GUARDIAN_REPLACE=true, `load` replaces existing data, and
# `dump` saves that data first, even if an earlier load has left it incomplete.

# The first line of a dump is HEADER with the kind of the database. The number is the version of the format.
HEADER='-- stateful-guardian dump 1'
# shellcheck disable=SC2034 # Some formats mark their end themselves.
END_MARK='stateful-guardian: end of dump'
# This file exists from the first change that `load` makes until it has succeeded.
INCOMPLETE=${GUARDIAN_DIR:-/guardian}/load-is-incomplete

# A migration also dumps a pod that is not guarded, and whose root may be read-only.
folder_for_notes() { if [ -w "${GUARDIAN_DIR:-/guardian}" ]; then echo "${GUARDIAN_DIR:-/guardian}"; else echo /dev/shm; fi; }

# Ends a dump that has printed nothing yet. With this exit code, the guardian tries the next pod.
decline() {
  echo "$GUARDIAN_POD makes no dump: $1." >&2
  exit 75
}

# warn SENTENCE names something that a dump does not carry, or that a load has left out. The guardian stores these lines with the backup.
warn() { printf 'Warning: %s\n' "$1" >&2; }

# read_header KIND reads the first line of the input, and leaves the words after KIND in `header_options`.
# shellcheck disable=SC2034 # Not every format has options.
read_header() {
  IFS='' read -r header || true
  case $header in
    "$HEADER $1" | "$HEADER $1 "*) header_options=${header#"$HEADER $1"};;
    *) fail "Standard input is not a dump of $1 that the task dump has written. Nothing was changed.";;
  esac
}

may_replace() { [ "${GUARDIAN_REPLACE:-}" = true ]; }

# refuse_data WHAT ends a load into a database that is in use.
refuse_data() { fail "The database already has data ($1). Nothing was changed."; }

# refuse_unknown WHAT ends a load into a database of which a part cannot be inspected, and may therefore have data.
refuse_unknown() { fail "It is unknown whether the database has data: $1. Nothing was changed."; }

# Precedes the first change. A load that fails without this line has changed nothing.
begin_load() {
  : > "$INCOMPLETE"
  echo 'The load has begun.' >&2
}

# fail_load REASON ends a load that has begun.
fail_load() { fail "The dump was not loaded completely: $1."; }

# report_content COUNT SUMMARY ends `verify`.
report_content() {
  [ "$1" -gt 0 ] || fail "The database is empty: $2."
  echo "$2"
}

require_complete() { [ ! -e "$INCOMPLETE" ] || fail "The database is incomplete, because the task load has failed or is still running."; }

run_task() {
  case ${GUARDIAN_HOOK#tasks.} in
    dump)
      may_replace || require_complete
      dump;;
    load)
      load
      rm "$INCOMPLETE";;
    verify)
      require_complete
      verify;;
    inventory) inventory;;
    *) fail "This script is for the tasks dump, load, verify and inventory, and not for $GUARDIAN_HOOK.";;
  esac
}

run_dump() {
  may_replace || require_complete
  dump
}

run_load() {
  load
  rm "$INCOMPLETE"
}

run_verify() {
  require_complete
  verify
}
