# shellcheck shell=bash disable=SC2154 # The files of a backup task share variables.
# The task dump.

OMISSIONS='
. ./omissions.js
'

WRITE_COUNT='
. ./write-count.js
'

. ../../shared/catch-up.sh

has_applied() { require_hello && (($(last_write) >= newest)); }

require_good_source() {
  local newest
  if is_true isWritablePrimary; then return; fi
  is_true secondary || decline "it is neither the primary nor a secondary"
  if find_field 08 buildIndexes && ! is_true buildIndexes; then decline "it builds no indexes"; fi
  if find_field 10 secondaryDelaySecs; then decline "it is a delayed secondary"; fi
  newest=$(last_write_of_primary) || decline "it reaches no primary"
  catch_up has_applied
}

# Sets `login`, and prints the warnings.
inspect_source() {
  local reports
  reports=$(run_program "$OMISSIONS")
  login=${reports%%$'\n'*}
  printf '%s\n' "$reports" | tail -n +2 | while read -r omission; do warn "$omission"; done
}

# write_archive [OPTION...]
write_archive() {
  local log
  { log=$(run_tool "$login" mongodump "$@" 2>&1 >&3 | summarize_log); } 3>&1 || case $log in
    *"while renames occur"*)
      fail "A collection was renamed during the dump, as by renameCollection, \$out or mapReduce, so mongodump cannot dump one moment." \
        "Schedule the backup for a time without such jobs.";;
    *"oplog overflow"*) fail "The oplog does not reach back to the start of the dump. Enlarge it with replSetResizeOplog.";;
    *) fail "mongodump has failed: ${log#error: }.";;
  esac
}

# Without an oplog, each collection is read at another moment.
dump_standalone() {
  local before after
  before=$(run_program "$WRITE_COUNT" 2> /dev/null) || before=unknown
  echo "$HEADER mongodb"
  write_archive
  after=$(run_program "$WRITE_COUNT" 2> /dev/null) || after=''
  [ "$before" = "$after" ] ||
    warn "The dump may be inconsistent, because this server has no oplog, and was written to meanwhile, or does not tell that. Make it a replica set of one member."
}

dump() {
  require_tool mongodump
  require_tool mongosh
  require_no_shard
  refuse_temporary_server is_temporary_server
  is_standalone || is_taken_as_it_is || require_good_source
  inspect_source
  if is_standalone; then
    dump_standalone
  else
    echo "$HEADER mongodb oplog"
    write_archive --oplog --readPreference=secondaryPreferred
  fi
}
