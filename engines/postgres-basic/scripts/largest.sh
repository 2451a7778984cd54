# shellcheck shell=sh disable=SC2154 # disk.sh and client.sh set the variables.
# Names what takes the space of a volume.

# largest_databases COUNT prints their names as psql takes them. An unusual name becomes a URI, which is one word for any shell.
largest_databases() {
  sql_quietly "select case when datname ~ '^[A-Za-z0-9_]+\$' then datname::text
    else 'postgresql:///' || regexp_replace(encode(convert_to(datname, 'UTF8'), 'hex'), '..', '%\\&', 'g') end from pg_database
    where datallowconn and datconnlimit <> -2 and has_database_privilege(oid, 'connect') order by datistemplate, pg_database_size(oid) desc limit $1"
}

# Names the largest tables of the largest database, and the other things that can be large.
report_largest() {
  largest=$(largest_databases 1) || return 0
  tables=$(sql_quietly "select format('The largest tables of the database %s are %s.', to_json(current_database()),
    string_agg(to_json(oid::regclass)::text, ', ')) from (select oid from pg_class where relkind in ('r', 'm')
      and pg_total_relation_size(oid) > $volume_mib * 1e4
      order by pg_total_relation_size(oid) desc limit 3) tables having count(*) > 0" "$largest") || return 0
  tables=$tables$(sql_quietly "select ' wal_keep_size holds much WAL. If no standby needs it, ' || case source when 'command line' then 'lower that argument.'
    else 'run \`alter system set wal_keep_size = 0; select pg_reload_conf(); checkpoint;\`.' end
    from pg_settings where name = 'wal_keep_size' and setting::int % 16 <> 1 and setting::int > $volume_mib / 10")
  for parent in "$data_directory" "$data_directory/.." "$data_directory/../.."; do
    [ ! -d "$parent/.guardian-exchange" ] || tables="$tables A migration or a restore may have set old data aside, which stays until you discard it."
  done
  # The server's logs and the owner's dumps are often in the data directory or beside it.
  for entry in "$data_directory"/* "${data_directory%/*}"/*; do
    case ${entry#"$data_directory"} in /pg_log) ;; '' | /base | /global | /pg_* | *[[:cntrl:]]*) continue;; esac
    [ "$(stat -c %d "$entry" 2> /dev/null)" = "$(stat -c %d "$data_directory")" ] || continue
    size=$(du -sxm "$entry" 2> /dev/null) || continue
    [ "${size%%[!0-9]*}" -lt $((volume_mib / 10)) ] || tables="$tables $entry takes over a tenth of the volume."
  done
  [ -z "$tables" ] || printf '%s\n' "warning: Little disk space is left. ${tables# } [volume-contents]"
}

# A crash leaves the files of the tables that open transactions had created. The file of a running transaction has no table either, so a
# file counts only if it is older than all of those. The WAL writer starts after each recovery, and one search after that is enough.
report_orphans() {
  recovered=$(sql_quietly "select extract(epoch from backend_start) from pg_stat_activity where backend_type = 'walwriter' and current_setting('is_superuser')::bool
    and not exists (select from pg_prepared_xacts) and backend_start + '1 s' < all (select xact_start from pg_stat_activity where xact_start is not null)") || return 0
  [ -n "$recovered" ] && [ "$recovered" != "$(cat "${GUARDIAN_DIR:-/guardian}/no-orphans" 2> /dev/null)" ] || return 0
  rm -f "${GUARDIAN_DIR:-/guardian}/no-orphans"
  orphans=$(for database in $(largest_databases 5); do
    sql_quietly "select format('warning: A crash has left the file %s with %s, which belongs to no table of the database %s. Standbys have it too. '
        'Run CHECKPOINT in the primary and then in them, and remove it with '
        '\`kubectl -n $GUARDIAN_NAMESPACE exec $GUARDIAN_POD -- sh -c ''cd \"%s\" && rm -f %1\$s %1\$s[._]*''\`. [orphaned-file]',
        folder || number, pg_size_pretty(sum(size)), to_json(current_database()), current_setting('data_directory'))
      from pg_database, concat('base/', oid, '/') folder, pg_ls_dir(folder, true, false) name, substring(name from '^[0-9]+') number,
        pg_stat_file(folder || name, true)
      where datname = current_database() and number is not null group by folder, number
      having sum(size) > least($volume_mib * 5e4, 5e7) and max(modification) <= to_timestamp($recovered) and pg_filenode_relation(1663, number::oid) is null
      order by sum(size) desc limit 1" "$database"
  done) || return 0
  if [ -n "$orphans" ]; then printf '%s\n' "$orphans"; else { echo "$recovered" | tee "${GUARDIAN_DIR:-/guardian}/no-orphans"; } > /dev/null 2>&1 || true; fi
}
