# shellcheck shell=sh disable=SC2154 # copy-source.sh sets the variables.
# Protects the rows that only a replica has from the task copy-source.

. ../../shared/disk.sh

# Only the GTIDs of MySQL prove that a source has all transactions of its replica. A MariaDB that has gone back in time gives the same
# GTIDs to other transactions, and a server without a binary log gives its own ones none.
has_comparable_gtids() { ! $is_mariadb && [ "$(query "select @@gtid_mode = 'ON' and @@log_bin")" = 1 ]; }

# Refuses a replica on which somebody has written, as on a former primary.
require_no_own_transactions() {
  has_comparable_gtids || return 0
  executed=$(query 'select hex(@@global.gtid_executed)')
  own=$(in_source query "select gtid_subtract(convert(x'$executed' using ascii), @@global.gtid_executed)") || fail "$UNREACHABLE"
  [ -z "$own" ] || fail "The transactions $own were written on $GUARDIAN_POD itself, so it may have the only copy of some rows." \
    "$(advise_rescue) If they may go, as those of an image's first start, run RESET MASTER in this pod, or RESET BINARY LOGS AND GTIDS" \
    "since MySQL 8.4, and repeat this task. Nothing was changed."
}

# Dumps the replica onto its own volume. An earlier run that has failed has done so already.
keep_rows_unless_compared() {
  ! has_comparable_gtids || return 0
  is_unfinished=$(query "select 1 from information_schema.tables where table_schema = '${LOADS%.*}' and table_name = '${LOADS#*.}'")
  own_databases=$(query "select schema_name $DATABASES")
  [ -z "$is_unfinished" ] && [ -n "$own_databases" ] || return 0
  directory=$(query 'select @@datadir')
  needed_mib=$(query "select ceiling(coalesce(sum(data_length), 0) * 2 / 1048576) $TABLES")
  measure_volume "$directory" || free_mib=0
  [ "$free_mib" -gt "$needed_mib" ] ||
    fail "It is unknown whether the source has all rows of $GUARDIAN_POD, and a dump of them needs $needed_mib MiB of free space." \
      "Enlarge the volume. If its rows may go, drop its databases after SET sql_log_bin = 0. Nothing was changed."
  kept=${directory%/}/before-copy-source-$(date +%Y%m%d-%H%M%S).sql
  (umask 077 && dump_own_databases > "$kept") || { rm -f "$kept"; fail "The rows of $GUARDIAN_POD could not be saved. If they may go, drop its databases after SET sql_log_bin = 0. Nothing was changed."; }
  echo "The earlier rows of $GUARDIAN_POD are in $kept. Delete that file once you know that the source lacks none of them."
}

dump_own_databases() {
  find_invalid_views || return 1
  invalid_views=$(query "select concat('--ignore-table=', table_schema, '.', table_name) $RELATIONS and $is_invalid_view") || return 1
  if command -v mariadb-dump > /dev/null; then set -- mariadb-dump; else set -- mysqldump; fi
  lines --single-transaction --quick --hex-blob --no-tablespaces "$invalid_views" --databases -- "$own_databases" | {
    while IFS='' read -r argument; do set -- "$@" ${argument:+"$argument"}; done
    on_socket "$@"
  }
}
