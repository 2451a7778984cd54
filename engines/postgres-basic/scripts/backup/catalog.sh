# shellcheck shell=sh disable=SC2034 # The other parts of a backup task read the variables.
# The parts of queries that several tasks have to agree on.

# is_users CATALOG OID prints the condition that neither initdb nor an extension has created an object.
is_users() { echo "$2 >= 16384 and not exists (select from pg_depend where classid = '$1'::regclass and objid = $2 and deptype = 'e')"; }

define_catalog_queries() {
  # `load` works in databases whose names begin with WORK. The one with exactly this name exists until a load has succeeded.
  WORK=stateful_guardian_load
  WORK_ID=$(id_of $WORK)
  # The full policy creates this role for the time of a switchover.
  SWITCHOVER_ROLE=stateful_guardian_switchover

  ID="encode(textsend(datname), 'hex')"
  # The limit -2 marks what an interrupted DROP DATABASE has left.
  DATABASES="from pg_database where datname <> 'template0' and datconnlimit <> -2 and not starts_with(datname, '$WORK')"

  # The tables and materialized views that can have rows of the user.
  TABLES="from pg_class c where relkind in ('r', 'm') and relispopulated and relpersistence <> 't' and $(is_users pg_class c.oid)"

  # The tables of extensions. `filter` is the WHERE clause for the rows that pg_dump writes, and `creators` has the transactions that
  # have created or updated the extension. The tables of repmgr describe the installation, and those of TimescaleDB other tables.
  EXTENSION_TABLES="from (
    select c.oid::regclass as name, extname, creators, (select min(age(x::xid)) from unnest(creators) x) as extension_age,
      coalesce(extcondition[array_position(extconfig, c.oid)], 'where false') as filter
    from pg_extension e
    cross join lateral (select array_agg(distinct d.xmin::text) || e.xmin::text from pg_depend d
      where refclassid = 'pg_extension'::regclass and refobjid = e.oid and deptype = 'e') history (creators)
    join pg_depend on refclassid = 'pg_extension'::regclass and refobjid = e.oid and deptype = 'e' and classid = 'pg_class'::regclass
    join pg_class c on c.oid = objid and relkind = 'r' and (relpersistence = 'p' or not pg_is_in_recovery())
    where extname not in ('repmgr', 'timescaledb')) extension_tables"

  HAS_REPMGR="exists (select from pg_extension where extname = 'repmgr')"
  # Such a database belongs to the installation, whose repmgrd depends on it.
  IS_ONLY_FOR_REPMGR="($HAS_REPMGR and current_database() not in ('postgres', 'template1')
    and not exists (select from pg_class c where relkind in ('r', 'p', 'm', 'v', 'f', 'S') and relpersistence <> 't' and $(is_users pg_class c.oid))
    and not exists (select from pg_proc p where $(is_users pg_proc p.oid)) and not exists (select from pg_largeobject_metadata))"
}
define_catalog_queries

# rows_beyond_dumps TEXT prints a query. That prints the SQL expression TEXT for each table of an extension with rows that are newer than
# the extension, and that pg_dump leaves out.
rows_beyond_dumps() {
  printf '%s\n' "select format('select %L from (select ctid from only %s where age(xmin) < %s except select ctid from only %2\$s %4\$s) t limit 1',
    $1, name, extension_age, filter) $EXTENSION_TABLES where filter <> '' \\gexec"
}

database_ids() { query "select $ID $DATABASES and ${1:-true} order by datname"; }
database_exists() { [ "$(query "select count(*) from pg_database where $ID = '$1'")" = 1 ]; }

require_open_databases() {
  closed=$(query "select string_agg(to_json(datname)::text, ', ') $DATABASES and not datallowconn")
  [ -z "$closed" ] || fail "The database $closed cannot be read, because it has ALLOW_CONNECTIONS false."
}

# Unlike the file INCOMPLETE, the database WORK reaches the standbys, and outlasts the pod.
require_finished_load() {
  if database_exists "$WORK_ID"; then
    fail "The database is incomplete, because the task load has failed or is still running. The database $WORK exists until a load succeeds."
  fi
}
