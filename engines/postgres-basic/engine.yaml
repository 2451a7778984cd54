about: PostgreSQL whose chart, Patroni or repmgr creates the database and chooses the primary
supports: PostgreSQL 13 to 18, alone or with streaming replication
notes: |
  This policy promotes no standby. A failover is left to Patroni or repmgr, if the chart has one of them.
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
  - ../shared/stop-server.sh
