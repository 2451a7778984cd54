# shellcheck shell=sh
# This query names the settings that let a primary acknowledge a commit without waiting for a standby. A session can also set
# synchronous_commit for itself, which no other server can see.
# shellcheck disable=SC2034 # The scripts that include this file use it.
define_asynchronous() {
  ASYNCHRONOUS="select string_agg(cause, ', ') from (
    select 'synchronous_standby_names is not on the command line' from pg_settings
      where name = 'synchronous_standby_names' and (setting = '' or source <> 'command line')
    union all select 'synchronous_commit is ' || setting from pg_settings where name = 'synchronous_commit' and setting in ('off', 'local')
    union all select entry || ' is set for ' || coalesce('role ' || rolname, 'database ' || datname, 'all roles')
      from pg_db_role_setting left join pg_roles on pg_roles.oid = setrole left join pg_database on pg_database.oid = setdatabase,
      unnest(setconfig) entry where entry ~* '^synchronous_commit=(off|local|false|no|0)') causes (cause)"
}
define_asynchronous
