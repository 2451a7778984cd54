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
    oldest: 2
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
  - ../shared/stop-server.sh
with:
  clientCertificate: {variable: CLIENT_CERTIFICATE_FILE, is: File, found: true, example: /etc/tls/client.pem}
  drillPort: {variable: DRILL_PORT, is: Port, found: true, example: "27017"}
