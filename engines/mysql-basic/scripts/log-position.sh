# shellcheck shell=sh disable=SC2154 # The files of a backup task share their variables.
# Records in a comment of the dump from where the primary's binary log goes on. It takes no lock, and does without a right that is missing.

# MariaDB tells the position of a snapshot by itself.
has_snapshot_position() {
  $is_mariadb && [ -z "$status" ] && lines "$own_grants" | grep -q '^GRANT ALL PRIVILEGES ON \*\.\* ' &&
    [ -n "$(query "show status like 'binlog_snapshot_file'" | cut -f 2)" ] && finds_gtids_in_log
}

# Prints the file, the offset and the GTIDs up to which this server has the primary's log. It prints nothing while a transaction is under way there.
print_settled_position() {
  if [ -n "$status" ]; then
    read_replica_status 2> /dev/null || return 0
    [ "$(field Source_Log_File)/$(field Read_Source_Log_Pos)" = "$(field Relay_Source_Log_File)/$(field Exec_Source_Log_Pos)" ] || return 0
    position=$(printf '%s\t%s' "$(field Source_Log_File)" "$(field Exec_Source_Log_Pos)")
  else
    position=$({ query 'show binary log status' || query 'show master status'; } 2> /dev/null | head -n 1 | cut -f 1,2)
    committing="select count(*) from information_schema.processlist where state like '%commit%' or state like '%semi-sync%'"
    [ "$(query "$committing")" = 0 ] || return 0
  fi
  if $is_mariadb; then gtids='@@gtid_current_pos'; else gtids='@@global.gtid_executed'; fi
  case $position in [![:space:]]*) printf '%s\t%s\n' "$position" "$(query "select replace($gtids, char(10), '')")";; esac
}

# with_position BEFORE passes a dump on. If the position has not moved until the first database begins, it is that of the snapshot.
with_position() {
  while IFS='' read -r line; do
    lines "$line"
    case $line in '-- Current Database: '*) break;; esac
  done
  if [ -n "$1" ] && [ "$1" = "$(print_settled_position < /dev/null)" ]; then
    lines "$1" | awk -F '\t' '{ print "-- Position in the binary log of the primary: file " $1 ", offset " $2 ($3 == "" ? "" : ", GTIDs " $3) }'
  else
    echo '-- The position in the binary log is unknown: there is no log, the login may not read it, or it has moved while the dump began.'
  fi
  cat
}

# dump_with_position OPTION... runs mysqldump.
dump_with_position() {
  if has_snapshot_position; then
    run_mysqldump "$@" --master-data=2
  else
    before=$(print_settled_position)
    { dump_status=$({ { run_mysqldump "$@" || echo $? >&5; } | with_position "$before" >&4; } 5>&1); } 4>&1
    return "${dump_status:-0}"
  fi
}
