# shellcheck shell=sh disable=SC2154 # The other parts of a backup task set the variables.
# The checks that precede a load. They change nothing.

FIND_DATA="set lock_timeout = '30s';
  select format('select %L from only %s limit 1', case relkind when 'm' then 'materialized view ' else 'table ' end || oid::regclass, oid::regclass) $TABLES \\gexec
  select 'large object ' || oid from pg_largeobject_metadata limit 1;
  select format('select %L from (select xmin from only %s %s) t where xmin::text <> all (%L) limit 1', 'table ' || name, name, filter, creators)
    $EXTENSION_TABLES \\gexec
  $(rows_beyond_dumps "'table ' || name")"

# is_empty ID succeeds if the database has no data. Otherwise, it sets `data` to a place that has some, or `error` to why that is unknown.
is_empty() {
  data='' error=''
  if found=$(query_in "$1" "$FIND_DATA" 2>&1); then data=$(first_line "$found"); else error=$(cause_of "$(last_line "${found:-psql has failed}")"); fi
  [ -z "$data$error" ]
}

# refuse_database ID reports what is_empty has found.
refuse_database() {
  [ -z "$error" ] || refuse_unknown "the database $(name_of "$1") cannot be inspected ($error)"
  refuse_data "$data in the database $(name_of "$1")"
}

# require_replaceable ID refuses a database with something that would be lost, because no dump has it.
require_replaceable() {
  obstacle=$(query "select 'the database ' || to_json(datname) || ' has ' || obstacle from pg_database, lateral (
      select 'ALLOW_CONNECTIONS false' where not datallowconn
      union all select 'the prepared transaction ' || to_json(gid) from pg_prepared_xacts where database = datname) o (obstacle)
    where $ID = '$1' limit 1")
  [ -z "$obstacle" ] || refuse_unknown "$obstacle"
  is_among "$1" "$leaving" || return 0
  obstacle=$(query_in "$1" "set lock_timeout = '30s';
    select 'the subscription ' || to_json(subname) from pg_subscription join pg_database d on d.oid = subdbid where datname = current_database();
    select 'the logical replication slot ' || to_json(slot_name) from pg_replication_slots where database = current_database();
    $(rows_beyond_dumps "format('rows in the table %s of the extension %s', name, extname)")" 2>&1) ||
    refuse_unknown "the database $(name_of "$1") cannot be inspected ($(cause_of "$(last_line "$obstacle")"))"
  [ -z "$obstacle" ] || refuse_data "the database $(name_of "$1") has $(first_line "$obstacle"), which no dump can save"
}

# Refuses a dump that this server is sure to reject halfway.
require_suitable_server() {
  [ -n "$key" ] || return 0
  origin=$(($(listed version) / 10000))
  [ "$origin" -le $((version / 10000)) ] ||
    fail "The dump is from PostgreSQL $origin, and this server has the older version $((version / 10000)). Nothing was changed."
  available=$(query "select name from pg_available_extensions union all select name || ' ' || version from pg_available_extension_versions where name = 'timescaledb'")
  for id in $wanted; do
    lacking=$(listed "extension $id" | while read -r extension_version extension; do
      [ "$extension" != timescaledb ] || extension="$extension $extension_version"
      printf '%s\n' "$available" | grep -qxF -e "$extension" || echo "$extension"
    done)
    [ -z "$lacking" ] || fail "The database $(name_of "$id") needs the extension $(first_line "$lacking"), which this image lacks. Nothing was changed."
  done
}
