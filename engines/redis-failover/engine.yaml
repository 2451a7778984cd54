about: Redis with replicas, one of which takes over when the primary goes or is lost
supports: Redis 7 or 8, or Valkey, and a failover
notes: |
  A replica takes over before the primary's pod goes, and when the primary stays silent; what no replica had is lost. The hooks find password and TLS in the pod.
  Without `appendonly yes`, a crashed primary can come back with an old snapshot. With data, run `CONFIG SET appendonly yes` in each pod before you configure it.
  Without `min-replicas-to-write 1`, no pod takes over from a primary on a lost node.
level: full
sameDatabaseAs: redis-basic
failsOverAfter: 10s
manifest:
  name: redis-policy
  statefulSet: redis-sts
  checksProgramsIn: allScripts
  scripts:
  - ../redis/scripts/role.sh
  - ../redis/scripts/writes.sh
  - scripts/monitor.sh
  - scripts/bootstrap.sh
  - ../redis/scripts/follow.sh
  - ../redis/scripts/adopt.sh
  - scripts/new-volume.sh
  - scripts/switchover.sh
  - scripts/let-go.sh
  - scripts/take-over.sh
  - scripts/stop.sh
  - scripts/inspect.sh
  - ../redis-basic/scripts/backup-dump.sh
  - ../redis-basic/scripts/backup-load.sh
  - ../redis-basic/scripts/backup-verify.sh
  - ../redis-basic/scripts/backup-inventory.sh
  - ../redis/scripts/drill.sh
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
- {not: REDIS_REPLICATION_MODE, write: "remove it, and use the official image as in examples/redis-failover: Bitnami's start script would choose the primary, too"}
