about: PostgreSQL whose chart, Patroni or repmgr creates the database and chooses the primary
supports: PostgreSQL 13 to 18, alone or with streaming replication
notes: |
  This policy never changes the data and promotes no standby. A failover is left to Patroni or repmgr, if the chart has one of them.
  Updates replace the primary last, and wait until each standby has caught up.
level: basic
database:
  title: PostgreSQL
  manual: {title: PostgreSQL, page: postgres.md}
  logic: Postgres
  signs:
    servers: [postgres, patroni, pg_autoctl, stolon-keeper]
    images: [postgres, postgresql, postgis, timescaledb, pgvector, pgvecto, spilo, patroni]
    variables: [PGDATA, POSTGRES_INITDB_, PATRONI_]
    decisive: [PGDATA]
    probes: [pg_isready, psql]
    port: 5432
  replicaWith: [primary_conninfo, standby.signal, write-recovery-conf]
  managers:
  - {word: repmgr, title: repmgr}
  - {word: patroni, title: Patroni}
  - {word: spilo, title: Patroni}
  - {word: stolon, title: Stolon}
  - {word: pg_autoctl, title: pg_auto_failover}
  dataFolderKeys: [PGDATA]
  partsOfData: [pg_wal]
  releases:
  - title: PostgreSQL
    images: [postgres, postgresql, postgresql-repmgr, postgis]
    numbers: 1
    oldest: 9
    libc: glibc
    publishers: [library, bitnami, bitnamilegacy, postgis, immich-app]
    folders: &official
    - {path: /var/lib/postgresql/data, declaredVolume: /var/lib/postgresql/data}
    - {since: 18, path: /var/lib/postgresql/MAJOR/docker, declaredVolume: /var/lib/postgresql}
  - title: PostgreSQL
    images: [pgvector, pgvecto-rs, vchord-postgres]
    tagPrefix: pg
    numbers: 1
    oldest: 9
    libc: glibc
    publishers: [pgvector, tensorchord]
    folders: *official
  - {title: PostgreSQL, images: [timescaledb], tagPrefix: pg, numbers: 1, oldest: 9, libc: musl, publishers: [timescale]}
  - {title: PostgreSQL, images: [timescaledb-ha], tagPrefix: pg, numbers: 1, oldest: 9, libc: glibc, publishers: [timescale]}
  - {title: PostgreSQL, images: [percona-distribution-postgresql], numbers: 1, oldest: 9, libc: glibc, publishers: [percona]}
  loginErrors: [authentication failed, no password supplied, no pg_hba.conf entry, is not permitted to log in, 'role "']
  durability:
    offWith: [fsync off, synchronous_commit off]
    consequence: A crash can lose acknowledged commits, because the configuration turns off fsync or synchronous_commit.
    remedy: Turn both on.
manifest:
  name: postgres-basic-policy
  statefulSet: postgres
  checksProgramsIn: allScripts
  scripts:
  - scripts/check-data.sh
  - scripts/role.sh
  - scripts/writes.sh
  - scripts/monitor.sh
  - scripts/identity.sh
  - scripts/caught-up.sh
  - scripts/metric.sh
  - scripts/preflight.sh
  - scripts/inspect.sh
  - scripts/reserve.sh
  - scripts/store-password.sh
  - scripts/reindex-collations.sh
  - scripts/certificate.sh
  - scripts/backup-dump.sh
  - scripts/backup-load.sh
  - scripts/backup-verify.sh
  - scripts/compare.sh
  - scripts/drill.sh
versions:
- revision: "362ddb31fe2b6893"
  released: 1ee2e9e2fcaa9468890aa8406c30249885f94ce188ea60b66060f4c73e8ff651
  harm: can leave databases, grants and settings out of its dumps
- revision: "2485b062522028ce"
  released: 6a310ec526ae5b25411fe688c62e52570c05430456a1b011429e07125fceb77b
  corrects: a check of the data before each start; dumps that are complete or fail, and loads that never replace data
  worksBeside: [1]
  harm: makes empty dumps if the image lacks sed and the CronJobs are those of 0.3.0 or earlier
- revision: "6aa36a58996c1196"
  released: e7f1783cb06ca47093094e4d73b746c31bd27570c00b0bf7f3aa804825d82af6
  corrects: rejected passwords and changed collations are reported and can be repaired, and a renewed certificate is served without a restart
  worksBeside: [1, 2]
  harm: makes empty dumps if the image lacks sed and the CronJobs are those of 0.3.0 or earlier
- revision: "82512294d4411afc"
  released: 043828674880e8e876fcec78d6265ff98aaa7e3e457e2038f8c8967bc0774944
  corrects: a full disk leaves it readable; it reports what is running out; its pods get a PriorityClass; its checks take little CPU, dumps load into newer versions whatever their names are, and name a table that only an extension would restore
  worksBeside: [1, 2, 3]
  harm: can stay read-only or drop WAL on a tight volume, and its CronJobs of 0.3.0 dump nothing without sed
- revision: "1a715689d4ae1e20"
  released: d377a70da6a84662c47b48be61fdf2b0d0363cfeb741f985b398f24c8a8c7afd
  corrects: the read-only mode of a full volume ends with its cause, and gives up no WAL of yours; a missing or failing program is an error, and never gives a wrong answer; it finds the data of hardened images and sclorg's, and the login of Immich's
  worksBeside: [1, 2, 3, 4]
stages:
  charts: {seconds: 180}
  dumps:
    postgres: {seconds: 260}
    postgres-13: {seconds: 200}
    postgres-18: {seconds: 250}
    postgres-extensions: {seconds: 240}
    postgres-profiles: {seconds: 90}
