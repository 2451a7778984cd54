about: MySQL with group replication, which starts again after all members were lost
supports: MySQL 8.4
notes: |
  The policy creates the database, and starts a replication group with one primary. All tables need primary keys.
  A new member clones another one and then restarts once, which `guardian status` shows as a failure.
  When the group is gone, the member with all of its transactions starts it, once every pod has answered.
level: full
frozen: true
sameDatabaseAs: mysql-basic
manifest:
  name: mysql-policy
  statefulSet: mysql
  checksProgramsIn: backupTasks
  scripts:
  - scripts/create.sh
  - scripts/close.sh
  - scripts/group.sh
  - scripts/role.sh
  - scripts/writes.sh
  - scripts/behind.sh
  - scripts/preflight.sh
  - ../mysql-basic/scripts/purge.sh
  - ../mysql-basic/scripts/backup-dump.sh
  - ../mysql-basic/scripts/backup-load.sh
  - ../mysql-basic/scripts/backup-verify.sh
  - ../mysql-basic/scripts/backup-inventory.sh
  - scripts/drill.sh
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /var/lib/mysql/data}
needs:
- {word: --server-id, write: "start mysqld with a --server-id from the pod's ordinal, as in examples/mysql"}
- {word: --report-host, write: "start mysqld with --report-host=POD.SERVICE"}
- {word: group_replication.so, write: "start mysqld with the options of examples/mysql for group replication"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {mount: /tmp, if: ['"readOnlyRootFilesystem":true'], write: "mount an emptyDir there, for the temporary files of the server"}
