# shellcheck shell=sh disable=SC2154 # The other parts of a backup task set the variables.
# Creates, renames and drops databases. A database is renamed before it is dropped: no client can then reach it, not even a superuser,
# so it can be checked for the last time. Its successor takes its name in the same transaction, because probes and hooks keep connecting.

# derived_id PREFIX ID prints the ID of a name that is unique for this database, and short enough.
derived_id() { id_of "$1_$(echo "$2" | md5sum | cut -c 1-12)"; }
# The database that gets the content from the dump.
staging_of() { derived_id "${WORK}_new" "$1"; }
# The empty database that has the name meanwhile.
placeholder_of() { derived_id "${WORK}_empty" "$1"; }
# The name under which a database is checked and dropped. It lacks the prefix WORK, because it could have data.
aside_of() { derived_id replaced_by_load "$1 $key_of_run"; }

# create_database ID [OPTIONS]
create_database() {
  options=${2:-}
  if [ "$version" -ge 150000 ]; then
    case $options in '' | *locale_provider*) ;; *) options="$options locale_provider libc";; esac
    # The default strategy would write each empty database to the WAL.
    options="$options strategy file_copy"
  fi
  query "\\set name $(quoted "$1")
    create database :\"name\" template template0 $options"
}

drop_database() {
  query "\\set name $(quoted "$1")
    select format('alter database %I is_template false', datname) from pg_database where datname = :'name' and datistemplate \\gexec
    drop database if exists :\"name\" with (force)"
}

drop_staging_databases() {
  for leftover in $(query "select $ID from pg_database where starts_with(datname, '${WORK}_')"); do drop_database "$leftover" || return; done
}

# The trigger keeps an application from running its migrations, whose rows would then be in the way.
create_placeholder() {
  create_database "$1" && query_in "$1" "create schema $WORK;
    create function $WORK.refuse() returns event_trigger language plpgsql
      as 'begin raise object_not_in_prerequisite_state using message = ''stateful-guardian has not finished restoring this database''; end';
    create event trigger $WORK on ddl_command_start execute function $WORK.refuse()"
}

unlock_placeholder() { query_in "$1" "set session_replication_role = replica; drop schema if exists $WORK cascade"; }

# exchange ID ASIDE SUCCESSOR renames the database ID to ASIDE, and SUCCESSOR to ID. Either may be missing. RENAME holds back new
# sessions, and waits 5 s for the others to end, which a second session sees to.
exchange() {
  names="\\set name $(quoted "$1") \\set aside $(quoted "$2") \\set successor $(quoted "$3")"
  # The process that is killed below must have no children. A server that is process 1 would adopt them, and take their death for a crash.
  uri=$(uri_of "$home")
  printf '%s\n' "$names" "select coalesce(array_agg(oid || datname), '{}') as doomed from pg_database where datname in (:'name', :'successor') \\gset" \
    "select pg_terminate_backend(pid) from pg_stat_activity where datid || datname = any (:'doomed') \\watch 0.05" |
    psql -XAtqw -d "$uri" > /dev/null 2>&1 &
  terminator=$!
  for _ in 1 2 3; do
    failure=$(query "$names
      begin;
      set local synchronous_commit = local;
      select format('alter database %I rename to %I', datname, :'aside') from pg_database where datname = :'name' \\gexec
      select format('alter database %I rename to %I', datname, :'name') from pg_database where datname = :'successor' \\gexec
      commit" 2>&1) && break
  done
  # A shell that has just been forked would still catch SIGTERM.
  { kill -9 "$terminator" || true; wait; } 2> /dev/null
  [ -z "$failure" ] || { printf '%s\n' "$failure" >&2; return 1; }
}

# discard ID ASIDE drops the former database ID, unless a client has written to it.
discard() {
  database_exists "$2" || return 0
  if is_empty "$2" || { may_replace && is_among "$1" "$with_repmgr"; }; then
    drop_database "$2"
  else
    warn "A client has written to the database $(name_of "$1") during the load. That data is now in the database $(name_of "$2")."
  fi
}
