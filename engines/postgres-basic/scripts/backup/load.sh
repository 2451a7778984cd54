# shellcheck shell=sh disable=SC2034,SC2154 # The parts of a backup task share their variables.
# The task load. Each database is loaded under another name, and gets its own when the whole dump has arrived. So an application can
# neither see a part of the data nor disturb the load. Until the former databases are dropped, a failure undoes all changes.

# Sets `wanted` to the databases that are loaded, `checked` to those that have to be empty, and `leaving` to those that are dropped.
plan_load() {
  only=$(id_of "${GUARDIAN_DATABASE:-}")
  if [ -n "$only" ]; then
    is_among "$only" "$dumped" || fail "The dump has no database \"$GUARDIAN_DATABASE\". It has $(for id in $dumped; do name_of "$id"; done | tr '\n' ' ' | sed 's/" "/", "/g; s/ $//'). Nothing was changed."
    dumped=$only
  fi
  checked=$(database_ids "'$only' in ('', $ID)")
  with_repmgr='' kept='' wanted='' leaving=''
  for id in $(database_ids "datallowconn and '$only' in ('', $ID)"); do
    use=$(query_in "$id" "select $HAS_REPMGR, $IS_ONLY_FOR_REPMGR" 2>&1) || refuse_unknown "the database $(name_of "$id") cannot be inspected ($(cause_of "$use"))"
    case $use in t*) with_repmgr="$with_repmgr $id";; esac
    [ "$use" = 't|t' ] || continue
    # Dumps of earlier policy versions have repmgr's own database, too.
    if ! is_among "$id" "$dumped" || [ "$key$id" = "$(id_of repmgr)" ]; then kept="$kept $id"; fi
  done
  for id in $dumped; do is_among "$id" "$kept" || wanted="$wanted $id"; done
  for id in $checked; do
    if is_among "$id" "$wanted" || { may_replace && ! is_among "$id" "$kept $POSTGRES $TEMPLATE1"; }; then leaving="$leaving $id"; fi
  done
}

# Succeeds for a database that has to be loaded under its own name: pg_dumpall connects by name, and pg_cron checks the name.
is_loaded_in_place() { [ -z "$key" ] || has_extension "$1" pg_cron; }

# Prints the ID of the database into which this one is loaded.
target_of() { if is_loaded_in_place "$1"; then echo "$1"; else staging_of "$1"; fi; }

# Prints the encoding and the locale of a database. In a migration, one that had the default locale of the old server gets that of this
# server, if it suits the encoding.
options_of() {
  own=$(listed "database $1")
  if [ "${GUARDIAN_MIGRATION:-}" = true ] && [ "$own" = "$(listed "database $TEMPLATE1")" ]; then
    default=$(query "select $CREATE_OPTIONS from pg_database d where datname = 'template0'") encoding=${own%% lc_collate *}
    case $default in "$encoding "* | *" lc_collate 'C' lc_ctype 'C'"*) own="$encoding lc_collate ${default#* lc_collate }";; esac
  fi
  printf '%s\n' "$own"
}

# Creates the database that takes the name of this one until the load ends, and prints its ID. It prints nothing if none is needed.
prepare_database() {
  if [ -n "$key" ]; then
    create_database "$(staging_of "$1")" "$(options_of "$1")" || return
    if is_loaded_in_place "$1"; then
      staging_of "$1"
    elif [ "$1" = "$TEMPLATE1" ]; then
      # A new database would inherit the trigger of a placeholder.
      create_database "$(placeholder_of "$1")" "$(options_of "$1") is_template true" && placeholder_of "$1"
    elif is_among "$1" "$leaving" && ! is_among "$1" "$with_repmgr"; then
      create_placeholder "$(placeholder_of "$1")" && placeholder_of "$1"
    fi
  elif is_among "$1" "$POSTGRES $TEMPLATE1"; then
    # pg_dumpall neither creates these two nor has their properties, so they keep those of this installation.
    create_database "$(staging_of "$1")" "$(query "select $CREATE_OPTIONS from pg_database d where $ID = '$1'")" || return
    if is_among "$1" "$leaving"; then print_properties "$1" | run_in "$(staging_of "$1")" || return; fi
    staging_of "$1"
  fi
}

# Prints the SQL that registers the nodes which repmgr has in this database now.
print_repmgr_nodes() {
  query_in "$1" "select 'create extension if not exists repmgr; truncate repmgr.nodes, repmgr.voting_term;';
    select format('insert into repmgr.nodes select * from json_populate_recordset(null::repmgr.nodes, %L);', json_agg(n)) from repmgr.nodes n;
    select format('insert into repmgr.voting_term values (%s);', term) from repmgr.voting_term"
}

# Gives the databases in `moved` their names back, and removes what the load has created.
undo() {
  for id in $moved; do
    if is_among "$id" "$leaving" && ! database_exists "$(aside_of "$id")"; then continue; fi
    exchange "$id" "$(aside_of "undone $id")" "$(aside_of "$id")" && discard "$id" "$(aside_of "undone $id")" || return
  done
  home=$POSTGRES
  drop_staging_databases || return
  [ -n "$was_incomplete" ] || { drop_database "$WORK_ID" && rm "$INCOMPLETE"; }
}

# give_up WHAT ERROR ends a load that has not dropped anything yet.
give_up() {
  undo || fail_load "$1 ($(cause_of "$2")), and the former databases could not be put back"
  fail "The dump was not loaded: $1 ($(cause_of "$2")). Nothing was changed."
}

# Moves the former databases aside, and makes sure that nothing was written to them since the first check.
make_way() {
  successors='' moved=''
  for id in $wanted; do
    successor=$(prepare_database "$id" 2>&1) || give_up "the database $(name_of "$id") cannot be created" "$successor"
    successors="$successors $id=$successor "
  done
  for id in $leaving $wanted; do
    if is_among "$id" "$moved"; then continue; fi
    successor=$(echo "$successors" | sed -n "s/.* $id=\([0-9a-f]*\) .*/\1/p")
    # repmgrd would take a database without its tables for a failed primary, so that one stays until its successor is complete.
    if is_among "$id" "$with_repmgr" && is_among "$id" "$wanted" && ! is_loaded_in_place "$id"; then continue; fi
    moved="$moved $id"
    message=$(exchange "$id" "$(aside_of "$id")" "$successor" 2>&1) || give_up "the database $(name_of "$id") cannot be renamed" "$message"
    if ! may_replace && database_exists "$(aside_of "$id")" && ! is_empty "$(aside_of "$id")"; then
      refusal=$(refuse_database "$id" 2>&1) || undo || fail_load "a client has written to the database $(name_of "$id"), which could not be put back"
      fail "$refusal"
    fi
  done
}

# In a migration, the new files have to fit beside the old ones. On a small volume, the usual 1 GB of WAL can decide that.
needs_short_wal() {
  [ -f "${GUARDIAN_DUMP_FILE:-}" ] || return 1
  gibibytes=$(($(stat -c %s "$GUARDIAN_DUMP_FILE") >> 30))
  [ "$gibibytes" -ge 1 ] && [ "$gibibytes" -lt 10 ]
}

# The loop is not killed, because its children would outlive it. It runs while this file exists.
SHORT_WAL=${GUARDIAN_DIR:-/guardian}/load-keeps-wal-short

keep_wal_short() {
  while [ -e "$SHORT_WAL" ]; do
    query "select 'checkpoint' from pg_control_checkpoint() where pg_current_wal_lsn() - redo_lsn > 1e8 \\gexec" || return 0
    sleep 1
  done
}

# Runs the rest of the dump, and prints the output and the errors of psql.
run_dumped_sql() (
  if needs_short_wal; then
    : > "$SHORT_WAL"
    keep_wal_short > /dev/null 2>&1 &
    trap 'rm $SHORT_WAL; wait' EXIT
  fi
  # The installation script of PostGIS's geocoder looks for functions in the session's initial search path.
  override search_path=public
  [ "$session_count" = 1 ] || { override track_activities=on; PGAPPNAME=stateful-guardian-load; }
  exec 4>&1
  {
    for id in $wanted; do printf '%s\n' "\\set target_$id $(uri_of "$(target_of "$id")")"; done
    printf '%s\n' '\set ECHO errors'
    if knows_restrict; then select_databases; else select_databases | without_restrict; fi
  } 2> /dev/null | { run_in "$home" 2>&1 || echo failed; }
)

# Runs the SQL of the databases, and sets `load_error` unless psql reaches each of them and the end mark. Of a failed statement, only
# the kind and the name of its object are shown, because the rest may have a password.
load_databases() {
  outcome=$(run_dumped_sql | awk -v wanted="${key:+$wanted}" -v loading="$LOADING" -v end="$END_MARK" '
    $1 == loading && NF == 2 { id = $2; arrived[id] }
    /^(ERROR|FATAL|PANIC): / && error == "" { error = $0 }
    error != "" && object == "" && match($0, /^STATEMENT:  [A-Z][A-Z ]+(("[^"]*")+|[a-z0-9_]+)([.](("[^"]*")+|[a-z0-9_]+))?/) {
      object = " at" substr($0, 12, RLENGTH - 11)
    }
    $0 == "failed" && error == "" { error = last }
    { last = $0 }
    END {
      if (last != end) print id ":" error "\n:" object
      else for (n = split(wanted, ids); n; n--) if (!(ids[n] in arrived)) { print ids[n]; exit }
    }')
  load_error=""
  [ -n "$outcome" ] || return 0
  if is_among "$outcome" "$wanted"; then load_error="it lacks the database $(name_of "$outcome"), although it lists it"; return; fi
  object=$(last_line "$outcome") place=${outcome%%:*} cause=$(cause_of "${outcome#*:}")
  place=${place:+" in the database $(name_of "$place")"}
  if [ -n "$cause" ]; then load_error="psql has stopped$place${object#:} ($cause)"; else load_error="it is truncated$place"; fi
}

# A dump of another major version may have a statement that this one refuses. The former databases are then dropped only after the
# load, although that needs room for both.
keeps_former_databases() {
  [ -n "$key" ] && may_replace && [ "${GUARDIAN_MIGRATION:-}" != true ] && [ $(($(listed version) / 10000)) != $((version / 10000)) ]
}

drop_former_databases() {
  trap 'clean_up > /dev/null 2>&1' EXIT
  trap 'exit 143' HUP INT TERM
  for id in $moved; do drop_database "$(aside_of "$id")" || fail_load "the former database $(name_of "$id") cannot be dropped"; done
}

# The parents of foreign tables are left out, because ANALYZE would read from the foreign server.
ANALYZED_TABLES="select oid from pg_class c where relkind in ('r', 'm', 'p') and relispopulated and not relispartition and oid >= 16384
    and not (relhassubclass and exists (select from pg_inherits join pg_foreign_table on ftrelid = inhrelid))
  union all select oid from pg_class where relkind = 'r' and relispartition
    and exists (select from pg_inherits join pg_foreign_table on ftrelid = inhrelid)"

analyze() {
  analyzers='' share=0
  while [ $share -lt "$session_count" ]; do
    query_in "$1" "select format('analyze %s', oid::regclass) from (select oid, rank() over (order by oid) from ($ANALYZED_TABLES) tables) ranked
      where rank % $session_count = $share \\gexec" &
    analyzers="$analyzers $!" share=$((share + 1))
  done
  wait_for_all "$analyzers"
}

# finish_database ID gives a loaded database its name.
finish_database() {
  loaded=$(target_of "$1")
  message=$(analyze "$loaded" 2>&1) || warn "The database $(name_of "$1") lacks statistics, because ANALYZE has failed: $(cause_of "$message")."
  if is_among "$1" "$with_repmgr"; then
    query_in "$loaded" "$(printf '%s\n' "$nodes" | sed -n "s/^$1 //p")" || return
  fi
  if [ "$loaded" != "$1" ]; then
    exchange "$1" "$(aside_of "last $1")" "$loaded" && discard "$1" "$(aside_of "last $1")" || return
  fi
  query_in "$1" "$(end_timescaledb_mode)" > /dev/null
}

# After a failure, the partial copies go, and the empty databases that have taken the names become ordinary ones. If a switchover has
# ended the load, this server must not be written to, and the next load cleans up.
clean_up() {
  [ "$(query "select count(*) from pg_file_settings where name = 'default_transaction_read_only' and setting = 'on'")" = 0 ] || return 0
  drop_staging_databases || true
  for id in $moved; do unlock_placeholder "$id" || true; done
}

load() {
  [ "$is_standby" = f ] || fail "$GUARDIAN_POD is a standby. Load the dump in the primary."
  read_contents
  plan_load
  for id in $checked; do
    require_replaceable "$id"
    may_replace || is_empty "$id" || refuse_database "$id"
  done
  require_suitable_server
  nodes=$(for id in $with_repmgr; do print_repmgr_nodes "$id" | sed "s/^/$id /"; done)
  # The statements have the hashes of passwords. Dumps of earlier policy versions do not switch the restore mode of TimescaleDB on.
  override log_statement=none log_error_verbosity=terse log_min_error_statement=panic log_min_duration_statement=-1 default_tablespace=
  [ -n "$key" ] || override timescaledb.restoring=on
  # A new server has no segments of WAL to recycle, and would write each one twice.
  [ "${GUARDIAN_MIGRATION:-}" != true ] || override wal_init_zero=off
  session_count=$(count_sessions)
  key_of_run=$(random_key) moved='' was_incomplete=''
  if [ -e "$INCOMPLETE" ] || database_exists "$WORK_ID"; then was_incomplete=yes; fi

  begin_load
  trap 'undo; exit 143' HUP INT TERM USR1
  drop_staging_databases
  database_exists "$WORK_ID" || message=$(create_database "$WORK_ID" 2>&1) || give_up "no database can be created" "$message"
  home=$WORK_ID
  make_way
  message=$(restore_roles 2>&1) || give_up "the roles cannot be restored" "$message"

  if keeps_former_databases; then
    load_databases
    if [ -n "$load_error" ]; then
      undo || fail_load "$load_error, and the former databases could not be put back"
      fail "The dump was not loaded: $load_error. The former databases are back, and only the roles are those of the dump."
    fi
    drop_former_databases
  else
    drop_former_databases
    load_databases
    [ -z "$load_error" ] || fail_load "$load_error"
  fi
  for id in $kept; do
    if is_among "$id" "$dumped"; then warn "The database repmgr was not loaded, so that the nodes of this installation stay registered."; fi
  done
  for id in $wanted; do finish_database "$id" || fail_load "the database $(name_of "$id") cannot be put into service"; done
  trap - EXIT
  home=$POSTGRES
  drop_database "$WORK_ID"
}
