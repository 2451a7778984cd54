about: MariaDB with Galera, which starts again after all members were lost
supports: MariaDB 10.11 to 11.8
notes: |
  When all members were lost, the one with the newest data starts the cluster, and the others follow. That needs a StatefulSet whose command looks for the
  file /run/mysqld/first, as in examples/galera.
  The first pod creates the user app and its database, and then what the official image creates: MARIADB_DATABASE, MARIADB_USER, the password of root,
  the time zones, and the files in /docker-entrypoint-initdb.d. If those take more than 10 minutes, raise hooks.init.timeout.
  Galera cannot copy all data between two major versions, so change the major version only while all members are in sync.
level: full
sameDatabaseAs: galera-basic
manifest:
  name: galera-policy
  statefulSet: galera
  checksProgramsIn: backupTasks
  scripts:
  - scripts/create.sh
  - scripts/position.sh
  - scripts/first.sh
  - scripts/fence.sh
  - scripts/synced.sh
  - scripts/writes.sh
  - ../mysql-basic/scripts/purge.sh
  - ../mysql-basic/scripts/backup-dump.sh
  - ../mysql-basic/scripts/backup-load.sh
  - ../mysql-basic/scripts/backup-verify.sh
  - ../mysql-basic/scripts/backup-inventory.sh
  - scripts/drill.sh
versions:
- revision: "8bf5c51c099e2143"
  released: 935796f1e56054fd3103bd1f317cf0e45f12602f063c8ddb6ae33a58417a75a1
  harm: can restart the cluster from older data if a member cannot tell its position
- revision: "f83365be7773c807"
  released: 3515bb1cf01d09007e72008008829e305dd0ad9c16bbc3e0de9e02c925783253
  corrects: an unknown position is waited for, wsrep_gtid_mode and any first ordinal work, and init scripts run
  worksBeside: [1]
  harm: makes dumps that lack MariaDB's row history, and whose events may be switched off
- revision: "7e08abba064f84cb"
  released: 236646618731a2b62bc292cd8fa19e9847ddcd5c87e36bc6c908088215bf6bfd
  corrects: dumps keep row history and the status of events, and loads restore whole accounts and large values
  worksBeside: [1, 2]
- revision: "480a87dbdb5aab3f"
  released: 878bb0cbd06a4bd12512728e54a1a2deae9c5530f8f42148db6199895a59a0d4
  corrects: its scripts leave more of the size limits to your own
  worksBeside: [1, 2, 3]
- revision: "dd242a0bb1e76e47"
  released: 76aee9022023113079c0a933b23958e349f71f280583fe257bad52515e528a7e
  corrects: a backup or a restore fails when a program is missing or fails; it has the task purge-binary-logs, which also works on a full volume; dumps have their position in the binary log
  worksBeside: [1, 2, 3, 4]
with:
  clientService: {variable: CLIENT_SERVICE, is: Service, example: galera-client}
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /var/lib/mysql/data}
needs:
- {variable: MYSQL_PWD, write: set it to the password of the user app}
- {variable: POD_IP, write: set it from status.podIP}
- {mount: /run/mysqld, write: mount an emptyDir there}
- {word: /run/mysqld/first, write: "start the server with --wsrep-new-cluster if that file is there, as in examples/galera"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: MARIADB_GALERA_CLUSTER_ADDRESS, write: "remove it, and use the official image as in examples/galera: Bitnami's start script would start the cluster, too"}
- {mount: /tmp, if: ['"readOnlyRootFilesystem":true'], write: "mount an emptyDir there, for the temporary files of the server"}
stages:
  incidents: {seconds: 420, sampled: true}
