# shellcheck shell=sh
# Checks that etcd's folders are on volumes. It needs client.sh and findings.sh.
check_folders() {
  data_folder=$(setting data-dir ETCD_DATA_DIR | grep . || echo "$(setting name ETCD_NAME | grep . || echo default).etcd")
  check_volume "The data" "$(server_path "$data_folder")"
  wal_folder=$(setting wal-dir ETCD_WAL_DIR)
  if [ -n "$wal_folder" ]; then check_volume "The write-ahead log" "$(server_path "$wal_folder")"; fi
}
