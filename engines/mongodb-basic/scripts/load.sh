# shellcheck shell=bash disable=SC2154 # The files of a backup task share variables.
# The task load. mongosh reads the archive's list of collections, prepares the server, and passes the archive on to mongorestore.

# These files are modules for Node.js. mongosh rewrites the code that it evaluates itself, which would make them too slow.
ARCHIVE_MODULE='
. ./bson.js
. ./archive.js
. ./oplog.js
. ./selection.js
'

PREPARE='
. ./prepare.js
'

FINISH='
. ./accounts.js
. ./finish.js
'

# Follows the reports of prepare.js up to the archive, and sets `login`.
follow_preparation() {
  local kind text
  while read -r kind text; do
    case $kind in
      data) refuse_data "$text";;
      unknown) refuse_unknown "${text/#The/the}";;
      unreadable) fail "The dump of MongoDB cannot be read: $text. Nothing was changed.";;
      absent) fail "The dump has no database $text. Nothing was changed.";;
      begin) begin_load;;
      failure) fail_load "$text";;
      archive) login=$text; return;;
    esac
  done
  fail "mongosh has ended before MongoDB was ready for the dump. It needs 200 MiB of the container's memory."
}

# A document that is deleted and inserted again during a dump can be in it twice, so mongorestore must not stop at a duplicate. A validator may be
# newer than the documents of its collection.
restore_archive() {
  local log kind count collection
  follow_preparation
  log=$(run_tool "$login" mongorestore --bypassDocumentValidation --batchSize=100 ${header_options:+--oplogReplay} 2>&1 | summarize_log) || {
    run_program 'logIn(true); cleanUp();' < /dev/null || true
    fail_load "mongorestore has failed (${log#*error: })"
  }
  printf '%s\n' "$log" | while read -r kind count collection; do
    [ "$kind" != duplicates ] ||
      warn "The load has skipped duplicate _ids in $collection ($count): the documents were written during the dump or the load."
  done
}

load() {
  local warnings
  require_tool mongorestore
  require_tool mongosh
  require_no_shard
  is_true isWritablePrimary || fail "$GUARDIAN_POD is not the primary. Load the dump in the primary."
  read_header mongodb
  HAS_OPLOG=$header_options ARCHIVE_CODE=$ARCHIVE_MODULE BEGUN_FILE=$INCOMPLETE run_program "$PREPARE" | restore_archive
  warnings=$(run_program "$FINISH" < /dev/null) || fail_load "its documents are in MongoDB, but the last steps have failed"
  [ -z "$warnings" ] || printf '%s\n' "$warnings" | while read -r omission; do warn "$omission"; done
}
