# shellcheck shell=sh disable=SC2154 # disk.sh sets the variables.
. ../../shared/disk.sh

# report_shortages FOLDER reads INFO, and prints what the server is running out of, and the limit that it keeps for its memory.
report_shortages() {
  awk -F '[:\r]' '{ info[$1] = $2 } $1 ~ "^slave[0-9]" && $2 ~ "state=online" { sub(".*lag=", "", $2); if ($2 + 0 >= 30) lags = 1 }
    END {
      if ("maxmemory" in info) print "memory: " info["maxmemory"]
      if (info["maxmemory"] + 0 && info["maxmemory_policy"] == "noeviction" && info["used_memory"] + 0 >= 0.85 * info["maxmemory"])
        print "warning: Redis is close to maxmemory, where it refuses writes. Raise maxmemory with the memory limit, or give a cache a maxmemory-policy. [maxmemory-nearly-reached]"
      if (info["rdb_last_bgsave_status"] == "err" || info["aof_enabled"] == 1 && (info["aof_last_write_status"] info["aof_last_bgrewrite_status"]) ~ "err")
        print "error: Redis cannot save its data, so a restart can lose writes. Its log has the reason. Give it disk space or memory, and run BGSAVE, or BGREWRITEAOF for an append-only file. [save-fails]"
      if (info["maxclients"] + 0 && info["connected_clients"] - 1 >= 0.9 * info["maxclients"])
        print "warning: Nearly all connections are in use, and further clients are refused. Find their owner with CLIENT LIST, or raise maxclients. [connections-running-out]"
      if (info["master_link_status"] == "down" && info["master_sync_in_progress"] != 1)
        print "warning: This replica is not connected to its primary, so it serves old data. Its log has the reason. Check the address in replicaof, and masterauth. [replica-disconnected]"
      if (lags) print "warning: A replica has confirmed no write for 30 seconds. INFO REPLICATION has its address. Give it more CPU, or restart it. [replica-behind]"
    }'
  for _snapshot in "$1"/*.rdb; do
    case $_snapshot in */temp-*.rdb) return 0;; esac
  done
  if [ -f "$_snapshot" ] && measure_volume "$1" && [ "$free_mib" -lt $(($(stat -c %s "$_snapshot" || echo 0) >> 20)) ]; then
    echo "warning: The volume has no room for a second snapshot, which Redis writes before it deletes the first. Enlarge it. [no-room-for-snapshot]"
  fi
}
