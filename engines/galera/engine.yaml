about: MariaDB with Galera, which starts again after all members were lost
supports: MariaDB 10.11 to 11.8
notes: |
  When all members were lost, the one with the newest data starts the cluster, and the others follow. That needs a StatefulSet whose command looks for the
  file /run/mysqld/first, as in examples/galera.
  The first pod creates the user app and its database, and then what the official image creates: MARIADB_DATABASE, MARIADB_USER, the password of root,
  the time zones, and the files in /docker-entrypoint-initdb.d. If those take more than 10 minutes, raise hooks.init.timeout.
  Galera cannot copy all data between two major versions, so change the major version only while all members are in sync.
level: full
frozen: true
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
