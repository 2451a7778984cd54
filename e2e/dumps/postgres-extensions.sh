# shellcheck shell=bash disable=SC2016,SC2034,SC2154 # run.sh and pods.sh share variables with this file.
# Databases that others have designed: extensions as their images set them up, and the migrations of Django and django-allauth.
root_builder=("$here/postgres/root.sh" extensions) programs=/usr/lib/postgresql/17/bin
# shellcheck source=postgres/server.sh
. "$here/postgres/server.sh"
# shellcheck source=postgres/parallel.sh
. "$here/postgres/parallel.sh"
settings=(-c 'shared_preload_libraries=timescaledb,pg_cron,repmgr,pg_stat_statements' -c timescaledb.telemetry_level=off -c max_worker_processes=24
  -c cron.use_background_workers=on)

repmgr() { as_superuser "$1" repmgr --config-file=/data/repmgr.conf "${@:2}" >> "$1.log" 2>&1; }

install() {
  initialize "$@"
  sql "$1" -v "password=$2" < "$here/postgres/images.sql" > /dev/null
  in_pod "$1" sh -c 'cat > /data/repmgr.conf' <<CONFIGURATION
node_id=1
node_name='$1'
conninfo='host=127.0.0.1 port=${port_of[$1]} user=repmgr dbname=repmgr'
data_directory='/data/pg'
CONFIGURATION
  repmgr "$1" primary register
}

# django POD ARGUMENT... runs django-admin.
django() {
  in_pod "$1" sh -c 'cat > /tmp/site_settings.py' < "$here/postgres/site_settings.py"
  as_superuser "$1" env PYTHONPATH=/tmp PYTHONPYCACHEPREFIX=/tmp/cache DJANGO_SETTINGS_MODULE=site_settings python3 -m django "${@:2}"
}

fill() {
  django "$1" migrate > /dev/null
  django "$1" createsuperuser --no-input --username ann --email ann@example.com > /dev/null
  sql "$1" < "$here/postgres/extensions.sql" > /dev/null
}

has_own_node() { expect_true "$1" "select array_agg(node_name) = '{$1}' from repmgr.nodes" -d repmgr; }
has_worker() { answers_true "$1" "select count(*) > 0 from pg_stat_activity where datname = '$2' and backend_type like '$3%'"; }

# expect_working POD uses the restored extensions.
expect_working() {
  has_own_node "$1"
  sql "$1" -d metrics -c "insert into readings values ('2031-01-01', 1, 1)"
  expect_true "$1" "select count(*) = 1001 and not exists (select from only readings) from readings" -d metrics
  expect_true "$1" "select current_setting('timescaledb.restoring') = 'off'" -d metrics
  eventually has_worker "$1" metrics 'TimescaleDB Background Worker Scheduler'
  eventually has_worker "$1" postgres 'pg_cron launcher'
  expect_true "$1" "select st_srid(st_transform(place, 990001)) = 990001 from places limit 1"
}

works_after_the_restore() {
  task original dump > /dev/null
  expect_silence 'a good dump'
  diff <(objects_of original) <(objects_of restored)
  django restored migrate --check
  expect_working restored
}

counts_only_added_rows_of_extensions() {
  install target new-secret
  sql target -d template_postgis -c "insert into spatial_ref_sys (srid) values (990002)"
  fails_with 'already has data \(table public.spatial_ref_sys in the database "template_postgis"' task target load < saved
  sql target -d template_postgis -c "delete from spatial_ref_sys where srid = 990002" -c "update spatial_ref_sys set auth_name = 'own' where srid = 4326"
  task target dump > /dev/null
  expect_message 'lacks the rows .* "public.spatial_ref_sys"'
  fails_with 'which no dump can save' replacing target load < saved
  stop_pod target
}

# The application has put a table beside those of repmgr.
replaces_beside_repmgr() {
  sql original -d repmgr -c 'create table public.beside as select 1 as n'
  task original dump > mixed
  replacing restored load < mixed
  diff <(content original) <(content restored)
  expect_working restored
  sql original -d repmgr -c 'drop table public.beside'
  stop_pod restored
}

loads_a_released_dump() {
  released original dump > old
  install upgraded new-secret
  task upgraded load < old
  for database in postgres template_postgis metrics site; do diff <(content_of original $database) <(content_of upgraded $database); done
  expect_working upgraded
}

more_checks() {
  run_checks works_after_the_restore counts_only_added_rows_of_extensions replaces_beside_repmgr loads_a_released_dump shares_tables_among_sessions
}
