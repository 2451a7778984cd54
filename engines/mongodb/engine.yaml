about: MongoDB as a replica set, whose members come and go
supports: MongoDB 7.0
notes: |
  It is for a replica set without shards or arbiters, with at most seven members. The primary steps down before its pod goes.
  A member that is too far behind never ends its `rejoin`: delete its PVC and its pod, and it copies everything.
  A single restored volume is emptied once a primary answers. Until then its pod waits, and its data stays.
level: full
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
versions:
- revision: "73ae29aa15edf1ed"
  released: 4d56dde639605981e16f0c96c45e18d0c97358216cfbc27c732286444ef08a78
  harm: can empty a restored volume that has the last copy, and let an empty member vote
- revision: "9194bc9b78f287e9"
  released: 73837c93129969e62bbf2a005d40d8a6cfd8c0d61a9d7cf5fd5a9c22b8add101
  corrects: volumes that are emptied before a primary answers, empty members that vote, and hooks that leak connections while they wait
  worksBeside: [1]
- revision: "3dc02f99b420de11"
  released: 805ea0989c0660b99122b9dbf72ae9658fbf97e02be331d57167f5f5eb0a8324
  corrects: dumps fail if the login cannot see all databases, and restores cope with validators and init scripts
  worksBeside: [1, 2]
- revision: "7e85f24e24ded273"
  released: d74e0398d0c1bd6680031da45cf5c2504fe3dbbcd4fc264fd244b12488a218b7
  corrects: its scripts leave more of the size limits to your own
  worksBeside: [1, 2, 3]
- revision: "0592fbe972f7136e"
  released: 0467cf4a7865b66e70cf863d9480c8e2f0d0cdf68743a8e9cad340d7cf5005e2
  corrects: a backup or a restore fails when a program is missing or fails
  worksBeside: [1, 2, 3, 4]
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /data/db}
needs:
- {word: replSet, write: "start mongod with --replSet NAME --bind_ip_all"}
- {word: MONGO_INITDB_ROOT_PASSWORD, if: [keyFile, --auth, MONGODB_ROOT_PASSWORD], write: "set it and MONGO_INITDB_ROOT_USERNAME to those of a user with the role root"}
- {not: requireTLS, write: "use --tlsMode preferTLS, because the hooks connect without TLS"}
- {port: 27017, write: let mongod listen there}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: MONGODB_INITIAL_PRIMARY_HOST, write: "remove it, and use the official image as in examples/mongodb: Bitnami's start script would add members, too"}
- {mount: /tmp, if: ['"readOnlyRootFilesystem":true'], write: mount an emptyDir there, versions: [1]}
stages:
  incidents: {seconds: 900, sampled: true}
