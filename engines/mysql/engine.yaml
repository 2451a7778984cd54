about: MySQL with group replication, which starts again after all members were lost
supports: MySQL 8.4
notes: |
  It is for a group with one primary. New members clone another one, and then restart once, which `guardian status` shows as a failure.
  When the group is gone, the member with all of its transactions starts it, once every pod has answered.
  To go on without a pod, and without what only that one has, run `touch /tmp/start-group` in the others.
manifest:
  name: mysql-policy
  statefulSet: mysql
  scripts:
  - scripts/create.sh
  - scripts/close.sh
  - scripts/group.sh
versions:
- revision: "35cac08c24417520"
  released: 09bc390d74801e0c742000b166862046163ed3803436631329daf19274f631d5
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /var/lib/mysql/data}
needs:
- {variable: MYSQL_ROOT_PASSWORD, write: "set it to the password of root, from your Secret"}
- {word: --server-id, write: "start mysqld with a --server-id from the pod's ordinal, as in examples/mysql"}
- {word: --report-host, write: "start mysqld with --report-host=POD.SERVICE"}
- {word: group_replication.so, write: "start mysqld with the options of examples/mysql for group replication"}
- {word: runAsUser, write: "run the pod as the user mysql (999 in the public image), because hooks run as the container's user"}
- {port: 3306, write: let mysqld listen there}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {mount: /tmp, if: ['"readOnlyRootFilesystem":true'], write: mount an emptyDir there}
