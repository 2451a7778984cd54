about: Redis or Valkey whose primary is chosen by Sentinel
supports: Redis 6.2 or later, or Valkey, and Sentinel
notes: |
  Sentinel chooses the primary. Before that pod is drained or updated, the guardian pauses its writes and asks Sentinel for a failover.
level: basic
sameDatabaseAs: redis-basic
manifest:
  name: redis-policy
  statefulSet: redis
  checksProgramsIn: allScripts
  scripts:
  - ../redis-basic/scripts/check-data.sh
  - scripts/role.sh
  - ../redis-basic/scripts/writes.sh
  - scripts/monitor.sh
  - scripts/rejoin.sh
  - scripts/switchover.sh
  - ../redis-basic/scripts/metrics.sh
  - scripts/preflight.sh
  - scripts/inspect.sh
  - scripts/sentinels.sh
  - ../redis-basic/scripts/backup-dump.sh
  - ../redis-basic/scripts/backup-load.sh
  - ../redis-basic/scripts/backup-verify.sh
  - ../redis-basic/scripts/backup-inventory.sh
  - scripts/drill.sh
  - ../shared/stop-server.sh
with:
  port: {variable: HOOK_PORT, is: Port, example: "6379", found: true}
  user: {variable: HOOK_USER, is: Name, example: default, found: true}
  passwordFile: {variable: HOOK_PASSWORD_FILE, is: File, example: /etc/redis-secret/password, found: true}
  configFile: {variable: HOOK_CONFIG_FILE, is: File, example: /data/conf/redis.conf, found: true}
  tlsFolder: {variable: HOOK_TLS_FOLDER, is: Folder, example: /etc/redis-tls, found: true}
  sentinelHost: {variable: HOOK_SENTINEL_HOST, is: Name, example: localhost, found: true}
  sentinelPort: {variable: HOOK_SENTINEL_PORT, is: Port, example: "26379", found: true}
  sentinelPasswordFile: {variable: HOOK_SENTINEL_PASSWORD_FILE, is: File, example: /etc/redis-secret/password, found: true}
