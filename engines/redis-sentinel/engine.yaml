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
  - scripts/role.sh
  - ../redis-basic/scripts/writes.sh
  - scripts/monitor.sh
  - scripts/rejoin.sh
  - scripts/switchover.sh
  - ../redis-basic/scripts/metrics.sh
  - scripts/preflight.sh
  - ../redis-basic/scripts/inspect.sh
  - ../redis-basic/scripts/backup-dump.sh
  - ../redis-basic/scripts/backup-load.sh
  - ../redis-basic/scripts/backup-verify.sh
  - ../redis-basic/scripts/backup-inventory.sh
  - scripts/drill.sh
versions:
- revision: "1ce81198527ac21a"
  released: cf3dc426d7a8b02586d2918d3d64080fca4389c18b06c38043d2a6b221d264d8
  harm: skips its switchover without an error if the image lacks sed
- revision: "6b7f20b5ea8d78ff"
  released: e1fde8b4d033d6560573f0a7f6afa42b70c890a7ff2dd8fb05c6bae1f2cc7a2c
  corrects: a switchover loses no write with Sentinels behind a Service, a restore brings back module types and search indexes, Valkey dumps hash fields that expire, and expired keys fail no proof
  worksBeside: [1]
  harm: skips its switchover without an error if the image lacks sed
- revision: "cd11e8e4d9628f1c"
  released: 8db56269b73bf4ab702e5c76fcc137ac2611e3216963c8f5dd2b41605ead15d0
  corrects: a start without the data and a rejected password are reported, and a renewed certificate is served without a restart
  worksBeside: [1, 2]
  harm: skips its switchover without an error if the image lacks sed
- revision: "ff75f603a8bfed8b"
  released: 857aa99b36528f0269e9735f92763feb4c63b2da476b8e79184e81462f838a27
  corrects: it reports what is running out; its pods get a PriorityClass; its checks take little CPU, and its scripts leave more of the size limits to your own
  worksBeside: [1, 2, 3]
  harm: skips its switchover without an error if the image lacks sed
- revision: "2d05df8808e87bda"
  released: 11610882d62fd4699a997288383d059aac62cf6f24865191a53e2834d2cb5a4a
  corrects: a missing or failing program is an error, and never gives a wrong answer
  worksBeside: [1, 2, 3, 4]
with:
  port: {variable: HOOK_PORT, is: Port, example: "6379", found: true}
  user: {variable: HOOK_USER, is: Name, example: default, found: true}
  passwordFile: {variable: HOOK_PASSWORD_FILE, is: File, example: /etc/redis-secret/password, found: true}
  configFile: {variable: HOOK_CONFIG_FILE, is: File, example: /data/conf/redis.conf, found: true}
  tlsFolder: {variable: HOOK_TLS_FOLDER, is: Folder, example: /etc/redis-tls, found: true}
  sentinelHost: {variable: HOOK_SENTINEL_HOST, is: Name, example: localhost, found: true}
  sentinelPort: {variable: HOOK_SENTINEL_PORT, is: Port, example: "26379", found: true}
  sentinelPasswordFile: {variable: HOOK_SENTINEL_PASSWORD_FILE, is: File, example: /etc/redis-secret/password, found: true}
stages:
  charts: {seconds: 150, sampled: true}
