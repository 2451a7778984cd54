# shellcheck shell=bash disable=SC2154 # run.sh sets the variables.
# PostgreSQL beside pg_dumpall and psql.
sql() { in_pod psql -U shop -d postgres -qAt -v ON_ERROR_STOP=1; }

fill_rows() {
  sql << SQL
create temporary table seed as select n, (select string_agg(md5(n || '.' || part) || ' and some other words ', '') from generate_series(1, 18) part) as note
  from generate_series(1, 50000) n;
select format('create table t%1\$s as select n, %1\$s as part, note from seed', part), format('alter table t%s add primary key (n)', part)
  from generate_series(1, $megabytes / 50) part \gexec
vacuum (freeze, analyze);
checkpoint;
SQL
}

fill_tables() {
  sql << SQL
set synchronous_commit = off;
select format('create table t%s (n int primary key, note text)', part), format('insert into t%s values (1, %L)', part, md5(part::text))
  from generate_series(1, $tables) part \gexec
analyze pg_class, pg_attribute, pg_depend, pg_index, pg_constraint, pg_type;
checkpoint;
SQL
}

own_dump() { in_pod pg_dumpall -U shop > "$work/dump" < /dev/null; }

# The errors are about the role and the database that the new server has already.
own_load() { in_pod psql -U shop -d postgres -q < "$work/dump" > /dev/null; }
