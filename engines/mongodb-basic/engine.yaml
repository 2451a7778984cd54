about: MongoDB as its chart runs it
supports: MongoDB 5.0 to 8
notes: |
  The chart creates the replica set. The policy lets the primary step down before its pod goes, and waits until each secondary has caught up.
  The hooks take the port, TLS and the login from the pod. Only the switchover and tasks start mongosh, which needs 200 MiB.
level: basic
database:
  title: MongoDB
  manual: {title: MongoDB, page: mongodb.md}
  logic: MongoDb
  signs:
    servers: [mongod]
    images: [mongo, mongodb]
    variables: [MONGO_INITDB_, MONGODB_REPLICA_SET_MODE]
    probes: [mongosh]
    port: 27017
  formedBy: [rs.initiate, replSetInitiate, MONGODB_INITIAL_PRIMARY_HOST, MONGO_SIDECAR_POD_LABELS]
  managers:
  - {word: --replset, title: MongoDB}
  dataFolderKeys: [dbpath, dbPath]
  partsOfData: [journal]
  releases:
  # The previous series opens the data as long as featureCompatibilityVersion has not been raised, which only the database shows.
  - title: MongoDB
    images: [mongo, mongodb, mongodb-community-server, percona-server-mongodb]
    numbers: 2
    oldest: 4
    upgrades: true
    downgrades: true
    stops: ["4.2", "4.4", "5.0", "6.0", "7.0", "8.0"]
    movingTags: ["4.4", "5.0", "6.0", "7.0"]
    caveats:
    - warning: MongoDB starts only if featureCompatibilityVersion is that of the new series or of the one before it. Check that first
    folders: [{path: /data/db}]
manifest:
  name: mongodb-basic-policy
  statefulSet: mongodb
  checksProgramsIn: allScripts
  scripts:
  - scripts/check-data.sh
  - scripts/role.sh
  - scripts/caught-up.sh
  - scripts/step-down.sh
  - scripts/writes.sh
  - scripts/monitor.sh
  - scripts/lag.sh
  - scripts/inspect.sh
  - scripts/store-password.sh
  - scripts/preflight.sh
  - scripts/backup-dump.sh
  - scripts/backup-load.sh
  - scripts/backup-verify.sh
  - scripts/backup-inventory.sh
  - scripts/drill.sh
versions:
- revision: "4d932f7e37d7cb00"
  released: f766c3b5a27207e961050e50972120f93196acc7e0d6e1fc7717e507ae7a5390
- revision: "3dc57c2a67b2c8d5"
  released: 0be4b25b69b756f2c449a86fd6d0d0d712a3819a6b284c99d797ea670fbd4889
  corrects: a check of the data before each start; dumps fail if the login cannot see all databases, and restores cope with validators and init scripts
  worksBeside: [1]
- revision: "c7a7810e7035fcc1"
  released: 3bc2748384f4728eacb12d35f540f842615d88dece8794fe1248e75641da40e5
  corrects: reports a database that was created anew, rejected passwords, and the releases that the compatibility version rules out; has the task store-password, and a metric for the expiry of the certificate
  worksBeside: [1, 2]
- revision: "92ec905903b7ff12"
  released: a221921e67b3196459585076f6cd376218c544c7d0a3a82a735b6b3226b70c17
  corrects: it reports what is running out; its pods get a PriorityClass; its checks take little CPU, and its scripts leave more of the size limits to your own
  worksBeside: [1, 2, 3]
- revision: "27256c9164e68569"
  released: eb89f0920a3aa1799c30ff63c04d8bf34e32cae79ac36a7be9db005b27fe0796
  corrects: a missing or failing program is an error, and never gives a wrong answer; mongosh sends no telemetry; it says beforehand that an image cannot be backed up, and does not start on the half-moved files of a restore
  worksBeside: [1, 2, 3, 4]
with:
  clientCertificate: {variable: CLIENT_CERTIFICATE_FILE, is: File, found: true, example: /etc/tls/client.pem}
  drillPort: {variable: DRILL_PORT, is: Port, found: true, example: "27017"}
stages:
  charts: {seconds: 240, sampled: true}
  dumps:
    mongodb: {seconds: 450}
