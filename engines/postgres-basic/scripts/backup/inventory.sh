# shellcheck shell=sh disable=SC2154 # The other parts of a backup task set the variables.
# The task inventory. It leaves out what a correct restore may name differently: the members of extensions, the constraints and triggers
# that a partition inherits, and the chunks of TimescaleDB, which its jobs compress and drop.

# field TEXT prints an SQL expression without tabs and line breaks.
field() { printf '%s\n' "translate($1, E'\\t\\n\\r', '   ')"; }

# grants_in ACL OWNER prints a subquery with a row for each grantee. Version 17 adds MAINTAIN to ALL PRIVILEGES.
grants_in() {
  echo "lateral (select string_agg(distinct privilege_type, ', ') as privileges, case grantee when 0 then 'PUBLIC' else grantee::regrole::text end as grantee
    from aclexplode(nullif($1, '{}')) where grantee <> $2 and privilege_type <> 'MAINTAIN' group by grantee) grants"
}

SERVER_INVENTORY="select E'identity\\t' || system_identifier from pg_control_system();
  select E'version\\t' || current_setting('server_version');
  with accounts as (select oid, rolname from pg_roles where rolname !~ '^pg_' and rolname <> '$SWITCHOVER_ROLE')
  select E'object\\t\\t' || kind || E'\\t' || $(field name) from (
    select 'account', rolname::text from accounts
    union all select distinct 'membership', format('%s in %s', rolname, pg_get_userbyid(roleid)) from pg_auth_members join accounts a on a.oid = member
    union all select 'setting', format('%s of %s', split_part(entry, '=', 1), coalesce(rolname, 'all roles'))
      from pg_db_role_setting left join accounts a on a.oid = setrole, unnest(setconfig) entry where setdatabase = 0) objects (kind, name)"

OBJECTS="with here as (select * from pg_database where datname = current_database()),
  schemas as (select * from pg_namespace where nspname !~ '^(pg_|_timescaledb_|information_schema\$)'),
  relations as (select c.* from pg_class c join schemas s on s.oid = relnamespace
    where relkind in ('r', 'p', 'v', 'm', 'S', 'f') and $(is_users pg_class c.oid)
      and not exists (select from pg_depend owned join pg_depend e on (e.classid, e.objid) = (owned.refclassid, owned.refobjid) and e.deptype = 'e'
        where relkind = 'S' and owned.classid = 'pg_class'::regclass and owned.objid = c.oid)),
  routines as (select p.* from pg_proc p join schemas s on s.oid = pronamespace where $(is_users pg_proc p.oid)
    and not exists (select from pg_depend where classid = 'pg_proc'::regclass and objid = p.oid and deptype = 'i'))
  select 'schema', nspname::text from schemas s where $(is_users pg_namespace s.oid)
  union all select 'extension', extname from pg_extension
  union all select case relkind when 'v' then 'view' when 'm' then 'materialized view' when 'S' then 'sequence' when 'f' then 'foreign table' else 'table' end,
    oid::regclass::text from relations
  union all select 'index', indexrelid::regclass::text from pg_index join relations r on r.oid = indrelid where indisvalid
  union all select 'constraint', format('%I on %s', conname, conrelid::regclass) from pg_constraint join relations r on r.oid = conrelid
    where contype in ('c', 'f', 'p', 'u', 'x') and conislocal and conparentid = 0
  union all select case tgenabled when 'D' then 'disabled trigger' else 'trigger' end, format('%I on %s', tgname, tgrelid::regclass)
    from pg_trigger join relations r on r.oid = tgrelid where not tgisinternal and tgparentid = 0
  union all select 'rule', format('%I on %s', rulename, ev_class::regclass) from pg_rewrite join relations r on r.oid = ev_class where rulename <> '_RETURN'
  union all select 'row security', oid::regclass::text from relations where relrowsecurity
  union all select 'policy', format('%I on %s', polname, polrelid::regclass) from pg_policy join relations r on r.oid = polrelid
  union all select case prokind when 'p' then 'procedure' when 'a' then 'aggregate' else 'function' end, oid::regprocedure::text from routines
  union all select 'type', t.oid::regtype::text from pg_type t join schemas s on s.oid = typnamespace where $(is_users pg_type t.oid)
    and (typtype in ('d', 'e', 'r') or typrelid in (select oid from pg_class where relkind = 'c'))
  union all select o.type, o.identity from (
    $(for catalog in collation:collnamespace conversion:connamespace operator:oprnamespace opclass:opcnamespace statistic_ext:stxnamespace \
      ts_config:cfgnamespace ts_dict:dictnamespace; do
      echo "select tableoid, oid from pg_${catalog%:*} x where ${catalog#*:} in (select oid from schemas) and $(is_users "pg_${catalog%:*}" x.oid) union all"
    done)
    $(for catalog in event_trigger foreign_data_wrapper foreign_server publication user_mapping; do
      echo "select tableoid, oid from pg_$catalog x where $(is_users "pg_$catalog" x.oid) union all"
    done)
    select tableoid, oid from pg_default_acl where defaclnamespace = 0 or defaclnamespace in (select oid from schemas)
    union all select tableoid, oid from pg_publication_rel where prrelid in (select oid from relations)) others, pg_identify_object(tableoid, oid, 0) o
  union all select 'large objects', 'at least one' where exists (select from pg_largeobject_metadata)
  union all select 'grant', format('%s on %s to %s', privileges, oid::regclass, grantee) from relations, $(grants_in relacl relowner)
  union all select 'grant', format('%s on %s (%I) to %s', privileges, attrelid::regclass, attname, grantee)
    from relations r join pg_attribute on attrelid = r.oid and attacl is not null and not attisdropped, $(grants_in attacl relowner)
  union all select 'grant', format('%s on %s to %s', privileges, oid::regprocedure, grantee) from routines, $(grants_in proacl proowner) where grantee <> 'PUBLIC'
  union all select 'grant', format('%s on schema %I to %s', privileges, nspname, grantee) from schemas s, $(grants_in nspacl nspowner)
    where $(is_users pg_namespace s.oid) or nspname = 'public' and grantee <> 'PUBLIC'
  union all select 'grant', format('%s on the database to %s', privileges, grantee) from here, $(grants_in datacl datdba)
  union all select 'setting', split_part(entry, '=', 1) || case setrole when 0 then '' else ' of ' || pg_get_userbyid(setrole) end
    from here join pg_db_role_setting on setdatabase = here.oid, unnest(setconfig) entry where entry not like 'timescaledb.restoring=%'"

# The size is that of the user's tables and large objects. The catalogs would hide the loss of a small database.
DATABASE_INVENTORY="select not $IS_ONLY_FOR_REPMGR as is_wanted, getdatabaseencoding() not in ('SQL_ASCII', 'MULE_INTERNAL') as is_convertible \\gset
  \\if :is_wanted
  select $(field 'current_database()') as database \\gset
  select concat_ws(E'\\t', 'database', :'database', coalesce(sum(pg_table_size(oid)), 0) + pg_relation_size('pg_largeobject'),
    coalesce(sum(greatest(reltuples::bigint, pg_stat_get_live_tuples(oid))), 0)) $TABLES;
  \\if :is_convertible
  \\encoding UTF8
  \\endif
  \\set FETCH_COUNT 5000
  select concat_ws(E'\\t', 'object', :'database', kind, $(field name)) from ($OBJECTS) objects (kind, name);
  \\endif"

inventory() {
  require_open_databases
  ids=$(database_ids)
  query "$SERVER_INVENTORY"
  for id in $ids; do query_in "$id" "$DATABASE_INVENTORY" || fail "The catalog of the database $(name_of "$id") cannot be read."; done
}
