# shellcheck shell=sh disable=SC2154 # session.sh, replication.sh and disk.sh set the variables.
# What the server is running out of, and why.
. ../../shared/disk.sh

. ../../shared/lasting.sh

. ./gap.sh

# On a full disk, SHOW BINARY LOGS waits for the session that cannot write, so the files are measured.
report_binary_logs() {
  [ $((free_mib * 2)) -lt "$volume_mib" ] && base=$(ask_server 'select @@log_bin_basename') || return 0
  logs_mib=$(du -cm "$base".[0-9]* 2> /dev/null | tail -n 1 | cut -f1)
  [ $((${logs_mib:-0} * 4)) -ge "$volume_mib" ] || return 0
  # Since 11.4, MariaDB expires no log unless so many replicas are connected.
  needed=$(ask_server "show global variables like 'slave_connections_needed_for_purge'" | cut -f 2)
  connected=$(ask_server "select count(*) from information_schema.processlist where command like 'Binlog Dump%'")
  expiry='lower binlog_expire_logs_seconds'
  [ "${needed:-0}" -le "${connected:-0}" ] || expiry="set slave_connections_needed_for_purge to 0, and $expiry"
  echo "warning: Binary logs fill more than a quarter of the volume. \`guardian run -n $GUARDIAN_NAMESPACE ${GUARDIAN_POD%-*} purge-binary-logs --pod $GUARDIAN_POD\` removes all but the newest, also from a full volume. A replica that is away then needs a new copy. To keep fewer, $expiry. [binary-logs-fill-volume]"
}

report_largest_tables() {
  is_nearly_full || return 0
  tables=$(cd "$folder" && du -k ./*/*.ibd ./*/*.MYD 2> /dev/null | sort -rn | awk 'NR < 4 { printf "%s%s", (NR > 1 ? ", " : ""), substr($2, 3) }')
  [ -z "$tables" ] || printf '%s\n' "warning: Little disk space is left. The largest files of tables are $tables. [volume-contents]"
}

report_connections() {
  ask_server "show global status like 'Threads_connected'; select @@max_connections" | awk 'NR == 1 { used = $2 } NR == 2 && used - 1 >= 0.9 * $1 {
    print "warning: Nearly all of the " $1 " connections are in use, and further clients are refused. Find their owner with SHOW PROCESSLIST, or raise max_connections. [connections-running-out]" }'
}

report_gap() {
  explain_gap
  copy="\`guardian run -n $GUARDIAN_NAMESPACE ${GUARDIAN_POD%-*} copy-source --pod $GUARDIAN_POD\` gives it a new copy"
  case $gap in
    purged) text="serves old data, because its source has purged binary logs that it has not read. $copy.";;
    lost) text="has applied binary logs that its source has lost, so it may have newer rows. $(advise_rescue)";;
    *) text="serves old data, because its source cannot send the next part of its binary log. SHOW REPLICA STATUS has the error. If the source has all data, $copy. Otherwise, first dump this pod with \`guardian backup create --pod\`.";;
  esac
  echo "warning: This replica $text [replica-disconnected]"
}

report_replication() {
  read_replica_status || { echo 'partial: no answer'; return 0; }
  [ -n "$status" ] || return 0
  lag=$(field Seconds_Behind_Source) delay=$(field SQL_Delay)
  if ! is_replicating && has_gap; then
    report_gap
  elif ! is_replicating; then
    echo "warning: This replica does not replicate, so it serves old data. Mend the error in SHOW REPLICA STATUS, and run START REPLICA. [replica-disconnected]"
  elif [ "$lag" != NULL ] && [ $((${lag:-0} - ${delay:-0})) -gt 300 ]; then
    echo "warning: This replica is more than 5 minutes behind. End the sessions that block it in SHOW PROCESSLIST, or give it more CPU. [replica-behind]"
  fi
}

report_shortages() {
  measure_volume "$folder" || return 0
  { report_binary_logs; report_largest_tables; report_connections; report_replication; } | keep_lasting
}
