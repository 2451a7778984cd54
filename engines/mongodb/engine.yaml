about: MongoDB as a replica set, whose members come and go
supports: MongoDB 7.0
notes: |
  It is for a replica set without shards or arbiters, with at most seven members. The primary steps down before its pod goes.
  A member that is too far behind never ends its `rejoin`: delete its PVC and its pod, and it copies everything.
  A single restored volume is emptied once a primary answers. Until then its pod waits, and its data stays.
level: full
frozen: true
sameDatabaseAs: mongodb-basic
manifest:
  name: mongodb-policy
  statefulSet: mongodb
  checksProgramsIn: backupTasks
  scripts:
  - scripts/hello.sh
  - scripts/forget.sh
  - scripts/member.sh
  - scripts/writes.sh
  - ../mongodb-basic/scripts/backup-dump.sh
  - ../mongodb-basic/scripts/backup-load.sh
  - ../mongodb-basic/scripts/backup-verify.sh
  - ../mongodb-basic/scripts/backup-inventory.sh
  - scripts/drill.sh
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /data/db}
needs:
- {word: replSet, write: "start mongod with --replSet NAME --bind_ip_all"}
- {word: MONGO_INITDB_ROOT_PASSWORD, if: [keyFile, --auth, MONGODB_ROOT_PASSWORD], write: "set it and MONGO_INITDB_ROOT_USERNAME to those of a user with the role root"}
- {not: requireTLS, write: "use --tlsMode preferTLS, because the hooks connect without TLS"}
- {port: 27017, write: let mongod listen there}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: MONGODB_INITIAL_PRIMARY_HOST, write: "remove it, and use the official image as in examples/mongodb: Bitnami's start script would add members, too"}
