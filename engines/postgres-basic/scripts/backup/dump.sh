# shellcheck shell=sh disable=SC2154 # The other parts of a backup task set the variables.
# The task dump. The lines that only `load` reads are comments that begin with a random key, so no data can be taken for them:
#
#   HEADER postgresql KEY
#   -- database NAME                    the databases that the load of earlier policy versions drops
#   -- KEY version NUMBER               the server's version
#   -- KEY database ID OPTIONS          each database, with the options of CREATE DATABASE
#   -- KEY extension ID VERSION NAME    its extensions
#   -- KEY role ID ROLE_ID              the roles that it needs
#   the roles, from pg_dumpall
#   -- KEY content
#   -- KEY begin ID ... -- KEY end      each database, from pg_dump, and then its properties
#   -- KEY complete, and the end mark

# The roles that own or may use something in the current database, their members, and the groups of all these.
NEEDED_ROLES="with recursive here as (select oid, datdba from pg_database where datname = current_database()),
  users (role) as (
    select refobjid from pg_shdepend, here
      where refclassid = 'pg_authid'::regclass and (dbid = here.oid or classid = 'pg_database'::regclass and objid = here.oid)
    union select setrole from pg_db_role_setting, here where setdatabase = here.oid
    union select member from pg_auth_members join users on roleid = role),
  needed (role) as (
    select role from users
    union select roleid from pg_auth_members join needed on member = role)
  select rolname from pg_roles where oid = 10 or oid in (select role from needed) or oid in (select member from pg_auth_members
    where roleid::regrole::text in ('pg_read_all_data', 'pg_write_all_data'))"

# The policies, repmgr and Patroni set the excepted settings for replication.
SERVER_OMISSIONS="select format('The dump lacks the tablespace %s. Its tables and indexes are restored into the default tablespace.', to_json(spcname))
    from pg_tablespace where oid >= 16384
  union all select format('The dump lacks the subscription %s of the database %s, because a copy would use the replication slot of the original.',
    to_json(subname), to_json(datname)) from pg_subscription join pg_database d on d.oid = subdbid
  union all select format('The dump lacks the logical replication slot %s of the database %s.', to_json(slot_name), to_json(database))
    from pg_replication_slots where slot_type = 'logical' and not temporary
  union all select format('The dump lacks the changes of the prepared transaction %s in the database %s.', to_json(gid), to_json(database))
    from pg_prepared_xacts where prepared < now() - interval '1 s'
  union all select format('The dump lacks the database %s, which an interrupted DROP DATABASE has made invalid.', to_json(datname))
    from pg_database where datconnlimit = -2
  union all select distinct format('The dump lacks the setting %s, which ALTER SYSTEM has set.', name) from pg_file_settings
    where sourcefile like '%/postgresql.auto.conf' and setting not in ('yeS', 'ofF', '00') and name not like 'stateful_guardian.%'
      and name not in ('primary_conninfo', 'primary_slot_name', 'recovery_target_timeline', 'hot_standby_feedback', 'wal_keep_size')
      and (name, setting) <> ('restore_command', 'false')"

DATABASE_OMISSIONS="select to_json(current_database()) as database \\gset
  select format('The dump lacks the index %s in the database %s, because it is invalid.', to_json(indexrelid::regclass), :'database')
    from pg_index join pg_class c on c.oid = indexrelid where not indisvalid and relkind = 'i';
  select format('The dump lacks the function %s in the database %s, because it is in the schema pg_catalog.', to_json(oid::regprocedure), :'database')
    from pg_proc p where pronamespace = 'pg_catalog'::regnamespace and $(is_users pg_proc p.oid);
  select distinct format('The dump lacks %s in the database %s, because its table belongs to the extension %s.',
      translate(pg_describe_object(classid, objid, 0), E'\\n', ' '), :'database', extname)
    $EXTENSION_TABLES join pg_depend d on refclassid = 'pg_class'::regclass and refobjid = name and deptype = 'a' and age(d.xmin) < extension_age
    where classid in ('pg_class'::regclass, 'pg_trigger'::regclass, 'pg_constraint'::regclass);
  $(rows_beyond_dumps "format('The dump lacks the rows that were added or changed in the table %s in the database %s, because the extension %s excludes them from dumps.',
    to_json(name), :'database', extname)")"

# The tables with rows that ALTER EXTENSION ADD has given to an extension, which does not create them. pg_upgrade adds all members in that
# way, each in a transaction of its own, and then nothing can be told.
ADOPTED_TABLES="select format('select %L from only %s limit 1',
    format('The dump lacks the table %s in the database %s, because ALTER EXTENSION has added it to %s.',
      to_json(objid::regclass), to_json(current_database()), extname), objid::regclass)
  from pg_extension e join pg_depend d on refclassid = 'pg_extension'::regclass and refobjid = e.oid and deptype = 'e' and classid = 'pg_class'::regclass
  join pg_class c on c.oid = objid and relkind = 'r' and relpersistence = 'p' join pg_attribute a on attrelid = objid and attnum = -1
  where not (d.xmin = a.xmin or d.xmin = e.xmin) and exists (select from pg_depend own where refobjid = e.oid and deptype = 'e'
    group by own.xmin::text having count(*) > 3 or own.xmin::text = e.xmin::text) \\gexec"

warn_each() { printf '%s\n' "$1" | while IFS='' read -r sentence; do [ -z "$sentence" ] || warn "$sentence"; done; }

# fail_dump ID ERROR
fail_dump() { fail "The database $(name_of "$1") cannot be dumped: $2"; }

. ../../../shared/catch-up.sh

has_replayed() { [ "$(query "select pg_last_wal_replay_lsn() >= '$(last_line "$goal")'")" = t ]; }

# A standby whose connection hangs does not know that it is behind, so the primary is asked.
require_good_standby() {
  sender=$(query "select sender_host || ' ' || sender_port from pg_stat_wal_receiver where status = 'streaming'")
  [ -n "$sender" ] || decline "it streams from no primary"
  goal=$(PGPORT=${sender##* } sql_on "${sender% *}" 'select pg_current_wal_flush_lsn()' 2>&1) ||
    { without_primary "$goal"; goal=$(query 'select pg_last_wal_receive_lsn()'); }
  catch_up has_replayed
  for id in $ids; do
    unlogged=$(query_in "$id" "select to_json(oid::regclass) from pg_class where relpersistence = 'u' and relkind in ('r', 'S') order by relkind desc limit 1")
    [ -z "$unlogged" ] || decline "it is a standby, and lacks the data of the unlogged relation $unlogged in the database $(name_of "$id")"
  done
}

reconfigure() { query "alter system $1" && query 'select pg_reload_conf()' > /dev/null; }

# Without feedback, the primary removes row versions that the dump still needs, and the standby then cancels the dump.
send_feedback_meanwhile() {
  [ "$(query 'show hot_standby_feedback')" = off ] || return 0
  trap 'reconfigure "reset hot_standby_feedback" 2> /dev/null || true' EXIT
  trap 'exit 143' HUP INT PIPE TERM
  reconfigure 'set hot_standby_feedback = on' 2> /dev/null || true
}

# Prints nothing for a database that the dump leaves to the new installation.
describe_database() {
  query_in "$1" "select not $IS_ONLY_FOR_REPMGR as is_wanted \\gset
    \\if :is_wanted
    select '-- $key database $1 ' || $CREATE_OPTIONS from pg_database d where datname = current_database();
    select format('-- $key extension $1 %s %s', extversion, extname) from pg_extension;
    select '-- $key role $1 ' || encode(textsend(rolname), 'hex') from ($NEEDED_ROLES) roles;
    \\endif"
}

# Has a line with a statement of pg_dump, a tab, and its replacement. pg_dump loses the owner of an extension, who can be a superuser or,
# for a trusted one, the database's owner. TimescaleDB can load its catalog only into the same version, and only in its restore mode.
EXTENSION_AMENDMENTS="set quote_all_identifiers = on;
  select statement || E';\\t' || concat(
    format('DO %L; ', format('BEGIN EXECUTE format(%L, current_database(), %L); END', 'ALTER DATABASE %I OWNER TO %I', rolname)),
    format('SELECT set_config(''role'', rolname, false) FROM pg_roles WHERE rolname = %L AND (rolsuper OR %L); ', rolname,
      exists (select from pg_available_extension_versions v where name = extname and version = extversion and trusted)),
    statement, case extname when 'timescaledb' then format(' VERSION %L', extversion) end, '; RESET ROLE;',
    case extname when 'timescaledb' then format(' SELECT %s.timescaledb_pre_restore();', extnamespace::regnamespace) end)
  from pg_extension e join pg_roles r on r.oid = extowner,
    format('CREATE EXTENSION IF NOT EXISTS %I WITH SCHEMA %s', extname, extnamespace::regnamespace) statement
  where e.oid >= 16384 and rolname <> session_user or extname = 'timescaledb'"

# The extensions precede all data, which `cat` passes on.
amend_extensions() {
  while IFS='' read -r line; do
    case $line in 'CREATE EXTENSION '*)
      line=$(export LINE="$line"; printf '%s\n' "$amendments" | awk -F '\t' 'BEGIN { line = ENVIRON["LINE"] } $1 == line { line = $2 } END { print line }');;
    esac
    printf '%s\n' "$line"
    case $line in 'CREATE TABLE '* | 'COPY '* | 'BEGIN;') break;; esac
  done
  cat
}

# A new pod lacks the directories of tablespaces. The tables of repmgr have the addresses of the original's pods. Any name may
# be a keyword of the version that loads the dump.
run_pg_dump() {
  target=$(uri_of "$1") encoding=$(listed "database $1" | cut -d "'" -f 2)
  if has_extension "$1" repmgr; then set -- --exclude-table-data='repmgr.(nodes|events|monitoring_history|voting_term)'; else set --; fi
  PGAPPNAME=$dump_name pg_dump --no-password --quote-all-identifiers --no-tablespaces --no-subscriptions --encoding="$encoding" --dbname="$target" "$@"
}

# Earlier policies cannot load a backup whose roles are all quoted. From version 13 to 18, only one name has become illegal for a role.
dump_roles() {
  has_keyword=$(query "select exists (select from pg_roles where rolname = 'system_user')")
  if [ "${GUARDIAN_MIGRATION:-}" = true ] || [ "$has_keyword" = t ]; then set -- --quote-all-identifiers; else set --; fi
  pg_dumpall --no-password --roles-only --database=postgres --encoding="$(query 'show server_encoding')" "$@"
}

# try_to_dump ID passes the output of pg_dump on, and sets `messages`. The source of a migration has no clients.
try_to_dump() {
  if [ -z "$amendments" ]; then pass_on='cat'; else pass_on=amend_extensions; fi
  [ "${GUARDIAN_MIGRATION:-}" = true ] || note_table_files "$1"
  {
    messages=$({
      if [ "${GUARDIAN_MIGRATION:-}" != true ]; then
        { run_pg_dump "$1" || echo "$key failed" >&2; } | unless_rewritten "$1" $pass_on || echo "$key failed" >&2
      elif [ -n "$amendments" ]; then
        { run_pg_dump "$1" || echo "$key failed" >&2; } | amend_extensions || echo "$key failed" >&2
      else
        run_pg_dump "$1" || echo "$key failed" >&2
      fi
    } 2>&1 >&3)
  } 3>&1
}

# dump_content ID passes the output of pg_dump on, and turns its messages into a failure or into warnings.
dump_content() {
  amendments=$(query_in "$1" "$EXTENSION_AMENDMENTS")
  watch_for_waiters "$1"
  for _ in 1 2 3 4 5 6 7 8 9 10; do
    try_to_dump "$1"
    case $messages in *"$key rewritten "*) ;; *) break;; esac
  done
  stop_watching "$1"
  case $messages in *"$key rewritten "*)
    fail_dump "$1" "the table $(first_line "${messages#*"$key rewritten "}") was truncated or rewritten whenever pg_dump began, so it would have no rows. Schedule the backup for another time.";;
  esac
  case $messages in *"$key failed"*)
    messages=$(printf '%s\n' "$messages" | sed -n "/^$key/d; /[Cc]ommand was:/q; /[Qq]uery was:/q; /^pg_dump: error:/,\$p" | sed 's/^pg_dump: [a-z]*: //' | tr '\n' ' ')
    fail_dump "$1" "${messages:-pg_dump was ended, or could not write.}";;
  esac
  # The first two warnings concern only dumps without the schema, and an omission that has been named already.
  messages=$(printf '%s\n' "$messages" | sed -n '/circular foreign-key/d; /subscriptions not dumped/d; s/^pg_dump: warning: //p')
  [ -z "$messages" ] || warn "pg_dump reports for the database $(name_of "$1"): $(printf %s "$messages" | tr '\n' ';')."
}

# `load` sets the psql variable target_ID to a database that it has prepared. Without it, psql creates the database.
dump_database() {
  printf '%s\n' '' "-- $key begin $1" '\encoding SQL_ASCII' "\\set database $(quoted "$1")" "\\echo $LOADING $1" \
    "\\if :{?target_$1}" "\\connect :target_$1" '\else'
  printf '%s\n' "SELECT format('CREATE DATABASE %I TEMPLATE template0 %s', :'database', \$options\$$(listed "database $1")\$options\$)" \
    "  WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = :'database') \\gexec"
  printf '%s\n' "\\connect -reuse-previous=on $(uri_of "$1")" '\endif' '\unset database' 'SET default_transaction_read_only = off;'
  dump_content "$1"
  if has_extension "$1" timescaledb; then printf '%s\n' "\\if :{?target_$1}" '\else' "$(end_timescaledb_mode)" '\endif'; fi
  print_properties "$1"
  echo "-- $key end"
}

is_temporary_server() {
  read -r first_process < /proc/1/comm && [ "$first_process" != postgres ] &&
    [ "$(query "select setting || source from pg_settings where name = 'listen_addresses'")" = 'command line' ]
}

# Sets `contents`, and keeps those `ids` that it lists. No other program takes part, so none can lose a database.
list_databases() {
  contents=$(for id in $ids; do describe_database "$id" || exit; done)
  ids=$(for id in $ids; do case $contents in *"-- $key database $id "*) echo "$id";; esac; done)
  [ -n "$ids" ] || fail "The server has listed no database."
}

dump() {
  refuse_temporary_server is_temporary_server
  may_replace || require_finished_load
  require_open_databases
  ids=$(database_ids)
  if [ "$is_standby" = t ]; then
    is_taken_as_it_is || require_good_standby
    send_feedback_meanwhile
  fi
  key=$(random_key)
  omissions=$(query "$SERVER_OMISSIONS")
  warn_each "$omissions"
  list_databases
  # A migration keeps the old files, and its pause should be short.
  if [ "${GUARDIAN_MIGRATION:-}" != true ]; then
    for id in $ids; do require_all_rows "$id"; done
  fi

  echo "$HEADER postgresql $key"
  query "select '-- database ' || translate(quote_ident(datname), E'\\n\\r', '  ') $DATABASES and datname not in ('postgres', 'template1')
    and $ID = any (regexp_split_to_array('$ids', '\\s'))"
  printf '%s\n' "-- $key version $version" "$contents"
  dump_roles
  query "$(settings_of 0 '')"
  printf '%s\n' '-- Databases' "-- $key content"
  for id in $ids; do
    omissions=$(query_in "$id" "$DATABASE_OMISSIONS" 2>&1) || fail_dump "$id" "$(cause_of "$(last_line "$omissions")")."
    warn_each "$omissions"
    # A migration counts the rows of these tables, and so it asks for each by its name.
    if [ "${GUARDIAN_MIGRATION:-}" != true ]; then
      omissions=$(query_in "$id" "$ADOPTED_TABLES")
      warn_each "$omissions"
    fi
    dump_database "$id"
  done
  printf '%s\n' "-- $key complete" "select '$END_MARK';"
}
