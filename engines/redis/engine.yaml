about: Redis with replicas
supports: Redis 7 or 8
notes: |
  The first pod becomes the primary, the others replicate it. To make another pod the primary, run `redis-cli replicaof no one` in it: the others follow.
  A primary that crashes comes back with its last snapshot, and the others copy that, unless Redis runs with `--appendonly yes`, as in examples/redis-failover.
level: full
frozen: true
sameDatabaseAs: redis-basic
manifest:
  name: redis-policy
  statefulSet: redis-sts
  checksProgramsIn: backupTasks
  scripts:
  - scripts/role.sh
  - scripts/writes.sh
  - scripts/bootstrap.sh
  - scripts/follow.sh
  - scripts/adopt.sh
  - scripts/new-volume.sh
  - scripts/clients.sh
  - scripts/keys.sh
  - scripts/save.sh
  - scripts/preflight.sh
  - scripts/inspect.sh
  - ../redis-basic/scripts/backup-dump.sh
  - ../redis-basic/scripts/backup-load.sh
  - ../redis-basic/scripts/backup-verify.sh
  - ../redis-basic/scripts/backup-inventory.sh
  - scripts/drill.sh
  - ../shared/stop-server.sh
findsUnreadyPods: true
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /data}
  port: {variable: HOOK_PORT, is: Port, example: "6379", found: true}
  user: {variable: HOOK_USER, is: Name, example: default, found: true}
  passwordFile: {variable: HOOK_PASSWORD_FILE, is: File, example: /etc/redis-secret/password, found: true}
  configFile: {variable: HOOK_CONFIG_FILE, is: File, example: /etc/redis/redis.conf, found: true}
  tlsFolder: {variable: HOOK_TLS_FOLDER, is: Folder, example: /etc/redis-tls, found: true}
needs:
- {not: REDIS_REPLICATION_MODE, write: "remove it, and use the official image as in examples/redis: Bitnami's start script would choose the primary, too"}
