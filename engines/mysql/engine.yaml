about: MySQL with group replication, which starts again after all members were lost
supports: MySQL 8.4
notes: |
  The policy creates the database, and starts a replication group with one primary. All tables need primary keys.
  A new member clones another one and then restarts once, which `guardian status` shows as a failure.
  When the group is gone, the member with all of its transactions starts it, once every pod has answered.
level: full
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
versions:
- revision: "35cac08c24417520"
  released: 09bc390d74801e0c742000b166862046163ed3803436631329daf19274f631d5
  harm: can start an empty database on a member's volume, and readmit a member that has different rows
- revision: "b695072fdbe8cb3e"
  released: d08e14d5ff8d75d2eb0085ef4e4b31043704545c305080b237b3e5298b28c143
  corrects: updates to a newer MySQL end, a member with different rows is cloned, and init scripts run
  worksBeside: [1]
  harm: makes dumps whose events may be switched off
- revision: "73bf8cec83871be9"
  released: e18e6199677cc4c8cff578ce025b2b7a93c378266f37d22810955ec987e56545
  corrects: dumps keep the status of events and name what they lack, and loads restore whole accounts and large values
  worksBeside: [1, 2]
- revision: "dd925b5c32e5a159"
  released: fc2654f8e31f975787853bea184cfa894915eb2a14cf896348a4d104d93c25be
  corrects: its scripts leave more of the size limits to your own
  worksBeside: [1, 2, 3]
- revision: "28283af6736f0df8"
  released: f72733f83509437b5200b1bd311af756b234194996d0b8ba93e7fbc96f976774
  corrects: a backup or a restore fails when a program is missing or fails; it has the task purge-binary-logs, which also works on a full volume; dumps have their position in the binary log
  worksBeside: [1, 2, 3, 4]
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /var/lib/mysql/data}
needs:
- {variable: MYSQL_ROOT_PASSWORD, versions: [1], write: "set it to the password of root, from your Secret"}
- {word: --server-id, write: "start mysqld with a --server-id from the pod's ordinal, as in examples/mysql"}
- {word: --report-host, write: "start mysqld with --report-host=POD.SERVICE"}
- {word: group_replication.so, write: "start mysqld with the options of examples/mysql for group replication"}
- {word: runAsUser, versions: [1], write: "run the pod as the user mysql (999 in the public image), because hooks run as the container's user"}
- {port: 3306, versions: [1], write: "let mysqld listen there, or from mysql@2 on name its port in MYSQL_TCP_PORT"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {mount: /tmp, if: ['"readOnlyRootFilesystem":true'], write: "mount an emptyDir there, for the temporary files of the server"}
stages:
  incidents: {seconds: 900, sampled: true}
