about: MySQL or MariaDB whose chart creates the database, alone or with asynchronous replicas
supports: MySQL 5.7 to 9 or MariaDB 10.5 to 12, alone or with asynchronous replicas
notes: |
  This policy never changes the data and promotes no replica. Writes pause while the primary restarts.
  Updates replace the primary last, and wait until each replica has caught up.
level: basic
database:
  title: MySQL or MariaDB
  manual: {title: MySQL and MariaDB, page: mysql.md}
  logic: MySql
  signs:
    servers: [mysqld, mariadbd, mysqld_safe]
    images: [mysql, mariadb, galera, xtradb, percona]
    # Percona also builds images of PostgreSQL.
    tools: [postgresql]
    variables: [MYSQL_ALLOW_EMPTY_PASSWORD, MYSQL_ROOT_PASSWORD, MARIADB_ROOT_PASSWORD, MARIADB_GALERA_]
    probes: [mysqladmin, mariadb-admin]
    port: 3306
  formedBy: [START GROUP_REPLICATION, bootstrap_group=ON, createCluster]
  replicaWith: [change master to, change replication source, master_host=]
  managers:
  - {word: group_replication, title: group replication}
  - {word: wsrep_, title: Galera}
  dataFolderKeys: [datadir]
  releases:
  - title: MySQL
    images: [mysql]
    numbers: 2
    oldest: 5
    upgrades: true
    stops: &stops ["5.7", "8.0", "8.4", "9.7"]
    oldestPatch: 8.0.35
    movingTags: ["5.7", "8.4", "9.7"]
    formats: &formats [{since: "5", name: MySQL 5}, {since: "8", name: MySQL 8}]
    caveats: &caveats
    - release: "8.4"
      liftedBy: [mysql_native_password on, mysql_native_password 1, mysql_native_password force]
      warning: MySQL 8.4 locks out accounts that use mysql_native_password, and cannot be downgraded. Look for them in mysql.user first
    - release: "9.0"
      warning: MySQL 9 locks out accounts that use mysql_native_password, and cannot be downgraded. Look for them in mysql.user first
    # The options that `mysqld --verbose --help` lists in one release, and no longer in the next that was compared, and those of removed plugins.
    removedOptions: &removedOptions
    - release: "8.0"
      names: >-
        date_format datetime_format des_key_file disable_partition_engine_check ignore_builtin_innodb ignore_db_dir innodb_checksums
        innodb_file_format innodb_file_format_check innodb_file_format_max innodb_large_prefix innodb_locks_unsafe_for_binlog
        innodb_stats_sample_pages innodb_support_xa innodb_undo_logs internal_tmp_disk_storage_engine log_builtin_as_identified_by_password
        log_syslog log_syslog_facility log_syslog_include_pid log_syslog_tag log_warnings max_tmp_tables metadata_locks_cache_size
        metadata_locks_hash_instances multi_range_count old_passwords query_cache_limit query_cache_min_res_unit query_cache_size
        query_cache_type query_cache_wlock_invalidate secure_auth show_compatibility_56 sync_frm temp_pool time_format
    - release: "8.4"
      names: >-
        abort_slave_event_count admin_ssl avoid_temporal_upgrade binlog_transaction_dependency_tracking character_set_client_handshake
        default_authentication_plugin disconnect_slave_event_count expire_logs_days group_replication_ip_whitelist
        group_replication_recovery_complete_at innodb keyring_file_data language log_bin_use_v1_row_events master_info_file
        master_info_repository myisam_repair_threads new no_dd_upgrade old old_style_user_limits relay_log_info_file
        relay_log_info_repository show_old_temporals skip_host_cache slave_rows_search_algorithms ssl transaction_write_set_extraction
    - release: "9.0"
      names: >-
        mysql_native_password
    - release: "9.3"
      names: >-
        innodb_log_file_size innodb_log_files_in_group innodb_undo_tablespaces mysql_native_password_proxy_users
    - release: "9.5"
      names: >-
        replica_parallel_type slave_parallel_type temptable_use_mmap
        rpl_semi_sync_master_enabled rpl_semi_sync_master_timeout rpl_semi_sync_master_trace_level rpl_semi_sync_master_wait_for_slave_count
        rpl_semi_sync_master_wait_no_slave rpl_semi_sync_master_wait_point rpl_semi_sync_slave_enabled rpl_semi_sync_slave_trace_level
    folders: [{path: /var/lib/mysql}]
  # Their tags with one number do not follow those of the official image.
  - title: MySQL
    images: [mysql-server, percona-server, percona]
    numbers: 2
    oldest: 5
    upgrades: true
    stops: *stops
    oldestPatch: 8.0.35
    formats: *formats
    caveats: *caveats
    removedOptions: *removedOptions
    folders: [{path: /var/lib/mysql}]
  - title: MariaDB
    images: [mariadb, mariadb-galera]
    numbers: 2
    oldest: 10
    upgrades: true
    movingTags: ["10.11", "11.8", "12.3"]
    formats: [{since: "10", name: MySQL 5}, {since: "10", name: MariaDB}]
    folders: [{path: /var/lib/mysql}]
  loginErrors: [ERROR 1045, ERROR 1698, ERROR 1130, ERROR 1820]
  durability:
    offWith: [innodb_flush_log_at_trx_commit 0, innodb_flush_log_at_trx_commit 2]
    onWith: [innodb_flush_log_at_trx_commit 1]
    consequence: A crash of a node can lose the commits of the last second, because InnoDB does not flush each commit.
    remedy: Set innodb_flush_log_at_trx_commit to 1.
manifest:
  name: mysql-basic-policy
  statefulSet: mysql
  checksProgramsIn: allScripts
  scripts:
  - scripts/check-data.sh
  - scripts/role.sh
  - scripts/writes.sh
  - scripts/monitor.sh
  - scripts/caught-up.sh
  - scripts/metric.sh
  - scripts/identity.sh
  - scripts/inspect.sh
  - scripts/store-password.sh
  - scripts/certificate.sh
  - scripts/preflight.sh
  - scripts/purge.sh
  - scripts/copy-source.sh
  - scripts/backup-dump.sh
  - scripts/backup-load.sh
  - scripts/backup-verify.sh
  - scripts/compare.sh
  - scripts/drill.sh
  - ../shared/stop-server.sh
