# shellcheck shell=bash disable=SC2016,SC2154 # run.sh and pods.sh share variables with this file.
# What a move to another version needs. These checks run in order, in the pod `moving`.

survey() { hook moving postgres-basic compare.sh inventory GUARDIAN_PROPERTIES=true GUARDIAN_DIGESTS=true; }

tells_each_change_by_its_digest() {
  initialize moving new-secret
  sql moving -c 'create type pair as (a int, b int); create table "json" ("system_user" text, b text, c bpchar, d pair, e int8)'
  local row rows=("null, null" "'', null" "null, ''" "'a', 'b'" "'b', 'a'" "'ab', ''" "'', '', 'c'" "'', '', 'c '" "'', '', '', null"
    "'', '', '', '(,)'" "'', '', '', null, 1" "'', '', '', null, 4294967296" "'a', 'b'), ('c', 'd'" "'a', 'd'), ('c', 'b'")
  for row in "${rows[@]}"; do
    sql moving -c "truncate \"json\"; insert into \"json\" values ($row)"
    digests moving | grep 'table public.json in'
  done | sort -u > distinct
  [ "$(wc -l < distinct)" = ${#rows[@]} ] || die "different rows have the same digest: $(cat distinct)"

  sql moving -c "create table wide as select $(seq 1600 | sed 's/.*/true c&/' | paste -sd,)"
  local parts='drop table if exists parts; create table parts (n int) partition by list (n); create table rest partition of parts default;
    create table one partition of parts for values in (N); insert into parts values (1), (2)'
  sql moving -c "${parts/N/1}"
  digests moving > partitioned
  sql moving -c "${parts/N/2}"
  digests moving | diff partitioned -
  grep -q $'table public.parts in postgres\t2 ' partitioned || die 'a partitioned table has no digest'
}

describes_its_server() {
  sql moving -c 'create extension hstore' -c 'create table own as select generate_series(1, 300)' -c 'alter extension hstore add table own' \
    -c 'create role "system_user" createrole' -c 'create database owned owner "system_user"'
  in_pod moving sh -c 'echo "host all nobody 10.0.0.0/8 reject" >> /data/pg/pg_hba.conf; echo mine > /data/pg/dump.sql'
  prints $'rows\ttable public.own in postgres\t300\n.*folder\t/data/pg\nprocess[^\n]*\nstray\t/data/pg/dump.sql\nminor.*nobody 10.0.0.0 255.0.0.0 reject' survey
  if answers_true moving "select current_setting('server_version_num')::int < 160000"; then
    prints 'CREATEROLE with which system_user' survey
    sql moving -c "create function bare() returns text language sql as 'select system_user from json'"
    prints 'which the function public.bare' survey
    sql moving -c "create or replace function bare() returns text language sql as 'select \"system_user\" from json'"
    never_prints 'which the function' survey
  else
    never_prints 'power of CREATEROLE' survey
  fi
  task moving dump > /dev/null
  expect_message 'lacks the table "public.own"'
  sql moving -c 'drop extension hstore'
}

quotes_every_name() {
  sql moving <<'SQL'
create function lines() returns text language sql as $$ select '
\restrict mine
\unrestrict mine
' $$;
SQL
  task moving dump > quoted
  if grep -v '^--' quoted | grep '[^"]system_user'; then die 'a newer version would take this name for a keyword'; fi
}

# The stand-in for psql knows neither command.
loads_with_an_older_psql() {
  mkdir -p image/older
  printf '%s\n' '#!/bin/sh' "case \$* in *ON_ERROR_STOP*) ;; *) exec $programs/psql \"\$@\";; esac" \
    "sed '/ mine\$/!s/^\\\\\\(un\\)*restrict /\\\\unknown /' | $programs/psql \"\$@\"" > image/older/psql
  chmod 755 image/older/psql
  digests moving > before
  released moving dump > of-pg-dumpall
  local dump
  for dump in quoted of-pg-dumpall; do
    task_with "PATH=/older:$programs:/bin"$'\nGUARDIAN_REPLACE=true' moving load < $dump
    digests moving | diff before -
    expect_true moving "select lines() like '%restrict mine%unrestrict mine%'"
  done
}

keeps_the_data_if_another_version_fails() {
  sql moving -c 'create table newer as select 1'
  sed -E 's/^(-- [0-9a-f]+ version) .*/\1 120000/' quoted > of-other-version
  fails_with 'at CREATE TABLE "public"."json" \(syntax error.*former databases are back' \
    replacing moving load < <(sed 's/^    "system_user" /    select /' of-other-version)
  expect_true moving 'select exists (table newer)'
  replacing moving load < of-other-version
  digests moving | diff before -
  stop_pod moving
}
