#!/bin/sh
# The task inventory. For a migration, it also prints settings, and digests of the data.
set -eu
. ./client.sh

. ./backup/session.sh

. ./backup/catalog.sh

. ./backup/inventory.sh

. ./backup/digests.sh

# What another version or chart may change. Commands, connection strings and the texts of extensions can have passwords.
SERVER_PROPERTIES="select concat_ws(E'\\t', 'property', $(field name), $(field value)) from (
    select case when name like '%preload_libraries' then 'list ' else 'setting ' end || name,
      case when vartype <> 'string' or name !~ '(command|conninfo)\$|[.]' then current_setting(name)
        when setting in ('', '(disabled)') then '' else '(hidden)' end
      from pg_settings where context <> 'internal' and source <> 'override'
    union all select 'list of attributes of the role ' || rolname, concat_ws(' ', case when rolsuper then 'SUPERUSER' end,
      case when rolcreaterole then 'CREATEROLE' end, case when rolcreatedb then 'CREATEDB' end, case when rolcanlogin then 'LOGIN' end,
      case when rolreplication then 'REPLICATION' end, case when rolbypassrls then 'BYPASSRLS' end) from pg_roles where rolname !~ '^pg_'
    union all select what || ' of the database ' || datname, value from pg_database,
      lateral (values ('owner', pg_get_userbyid(datdba)::text), ('collation', datcollate::text)) facts (what, value)
      where not datistemplate
    union all select 'list of roles whose MD5 password a SCRAM rule of pg_hba.conf refuses', coalesce(string_agg(rolname, ', ' order by rolname), '')
      from pg_authid where rolcanlogin and rolpassword like 'md5%' and exists (select from pg_hba_file_rules where auth_method = 'scram-sha-256')
  ) properties (name, value)"

DATABASE_PROPERTIES="select concat_ws(E'\\t', 'property', $(field "name || ' in ' || current_database()"), value) from (
    select 'version of the extension ' || extname, extversion from pg_extension
    union all select 'right of every role to create objects in the schema public', has_schema_privilege('public', oid, 'CREATE')::text
      from pg_namespace where nspname = 'public') properties (name, value)"

# The options of a rule are left out, because they can have a password. Since version 16, CREATEROLE also needs the ADMIN option on a role.
CAPABILITIES="select E'capability\\t' || $(field what) from (
    select format('the rule \"%s\" of pg_hba.conf', concat_ws(' ', type, array_to_string(database, ','), array_to_string(user_name, ','),
      address, netmask, auth_method)) from pg_hba_file_rules where error is null
    union all select format('the power of CREATEROLE with which %s alters, grants and drops other roles. Grant it those roles WITH ADMIN OPTION', rolname)
      from pg_roles where rolcreaterole and not rolsuper and current_setting('server_version_num')::int < 160000) capabilities (what)"

# A dump cannot quote the names within the body of a function, and a load does not check it.
KEYWORDS_IN_FUNCTIONS="select E'capability\\t' || $(field "format('the unquoted name system_user, which the function %s in %s uses. It is a keyword since version 16, so quote it there',
  oid::regprocedure, current_database())") from pg_proc where oid >= 16384 and prosrc ~* '[^.\"[:alnum:]_]system_user[[:>:]]'"

# Prints where the server keeps its files, how it is shut down, and which files in its directory are somebody else's.
describe_files() {
  folder=$(query 'show data_directory')
  folder=$(cd "$folder" && pwd -P)
  printf 'folder\t%s\n' "$folder"
  log_folder=$(cd "$folder/pg_wal" && pwd -P)
  if [ "$log_folder" != "$folder/pg_wal" ] || grep -qsF " $log_folder " /proc/self/mountinfo; then printf 'folder\t%s\n' "$log_folder"; fi
  printf 'process\tINT\t%s\n' "$folder/postmaster.pid"
  for entry in "$folder"/*; do
    case ${entry##*/} in
      pg_dump* | pg_back* | pg_basebackup*) ;;
      base | global | log | pg_* | pgsql_tmp* | PG_VERSION | postmaster.* | *.conf | *.conf.* | conf.d | *.signal | backup_label* | backup_manifest) continue;;
      tablespace_map* | current_logfiles | autoprewarm.blocks | lost+found | guardian* | *.crt | *.key) continue;;
    esac
    [ ! -s "$entry" ] || printf 'stray\t%s\n' "$(printf %s "$entry" | tr '\t\n' '  ')"
  done
}

list_comparable_properties() {
  describe_files
  printf 'minor\tsetting \n'
  query "$CAPABILITIES"
  for id in $ids; do
    query_in "$id" "$DATABASE_PROPERTIES"
    [ "$version" -ge 160000 ] || query_in "$id" "$KEYWORDS_IN_FUNCTIONS"
  done
  # The options of the other sessions would hide the settings of the server.
  PGOPTIONS=''
  override search_path=pg_catalog role=none
  [ "$version" -lt 170000 ] || override event_triggers=off
  query "$SERVER_PROPERTIES"
}

connect
inventory
[ "${GUARDIAN_DIGESTS:-}" != true ] || list_digests
[ "${GUARDIAN_PROPERTIES:-}" != true ] || list_comparable_properties
