about: Redis or Valkey as a chart sets it up, with one pod, a fixed primary, or Redis Cluster
supports: Redis 6.2 or later, or Valkey
notes: |
  The chart or Redis Cluster chooses the primary. The guardian updates and drains one pod at a time, and waits until it has caught up.
level: basic
database:
  title: Redis or Valkey
  manual: {title: Redis and Valkey, page: redis.md}
  logic: Redis
  signs:
    servers: [redis-server, valkey-server, redis-stack-server]
    images: [redis, valkey]
    variables: [REDIS_REPLICATION_MODE, VALKEY_REPLICATION_MODE, REDIS_NODES, VALKEY_NODES]
    probes: [redis-cli, valkey-cli]
    port: 6379
  replicaWith: ["replicaof ", "slaveof "]
  dataFolderKeys: [dir]
  partsOfData: [appendonlydir]
  releases:
  - title: Redis
    images: [redis, redis-cluster]
    numbers: 2
    oldest: 2
    upgrades: true
    downgrades: true
    movingTags: ["6.2", "7.4", "8.10"]
    formats:
    - {since: "5.0", name: RDB 9}
    - {since: "7.0", name: RDB 10}
    - {since: "7.2", name: RDB 11}
    - {since: "7.4", name: RDB 12}
    - {since: "8.6", name: RDB 13 or later}
    folders: [{path: /data, isWorkingDirectory: true}]
  - title: Valkey
    images: [valkey, valkey-cluster]
    numbers: 2
    oldest: 7
    upgrades: true
    downgrades: true
    formats: [{since: "7.2", name: RDB 9}, {since: "7.2", name: RDB 10}, {since: "7.2", name: RDB 11}, {since: "9.0", name: RDB 80}]
    anyFormatWith: [rdb-version-check relaxed]
    folders: [{path: /data, isWorkingDirectory: true}]
  switch:
    onWith: [appendonly yes, aof_enabled yes]
    offWith: [appendonly no, aof_enabled no]
    refusal: >-
      the server has no append-only file, so with `appendonly yes` it would start empty, and then overwrite its snapshot. First run
      `CONFIG SET appendonly yes` in each pod
    warning: with `appendonly yes`, a server without that file starts empty. First run `CONFIG SET appendonly yes` in each pod
  loginErrors: [accepts no password, NOAUTH, WRONGPASS]
  durability:
    offWith: [appendonly no, aof_enabled no]
    onWith: [appendonly yes, aof_enabled yes]
    offUnless: [appendonly, aof_enabled, bitnami]
    consequence: A crash loses all writes since the last snapshot, because the configuration has no append-only file.
    remedy: Unless it is a cache, run CONFIG SET appendonly yes in each pod, and then add appendonly yes to the configuration.
manifest:
  name: redis-policy
  statefulSet: redis
  checksProgramsIn: allScripts
  scripts:
  - scripts/check-data.sh
  - scripts/role.sh
  - scripts/writes.sh
  - scripts/monitor.sh
  - scripts/rejoin.sh
  - scripts/cluster-failover.sh
  - scripts/metrics.sh
  - scripts/preflight.sh
  - scripts/inspect.sh
  - scripts/backup-dump.sh
  - scripts/backup-load.sh
  - scripts/backup-verify.sh
  - scripts/backup-inventory.sh
  - scripts/drill.sh
  - ../shared/stop-server.sh
with:
  port: {variable: HOOK_PORT, is: Port, example: "6379", found: true}
  user: {variable: HOOK_USER, is: Name, example: default, found: true}
  passwordFile: {variable: HOOK_PASSWORD_FILE, is: File, example: /etc/redis-secret/password, found: true}
  configFile: {variable: HOOK_CONFIG_FILE, is: File, example: /etc/redis/redis.conf, found: true}
  tlsFolder: {variable: HOOK_TLS_FOLDER, is: Folder, example: /etc/redis-tls, found: true}
