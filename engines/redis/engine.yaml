about: Redis with replicas
supports: Redis 7 or 8
notes: |
  The first pod becomes the primary, the others replicate it. To make another pod the primary, run `redis-cli replicaof no one` in it: the others follow.
  A primary that crashes comes back with its last snapshot, and the others copy that, unless Redis runs with `--appendonly yes`, as in examples/redis-failover.
level: full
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
  - scripts/new-volume.sh
  - scripts/clients.sh
  - scripts/keys.sh
  - scripts/save.sh
  - scripts/preflight.sh
  - ../redis-basic/scripts/backup-dump.sh
  - ../redis-basic/scripts/backup-load.sh
  - ../redis-basic/scripts/backup-verify.sh
  - ../redis-basic/scripts/backup-inventory.sh
  - scripts/drill.sh
versions:
- revision: "5e3cbb2145ee70ca"
  released: 5e4d73821e9a0cc3ed9f2d0969de84856a0c141a7e834f2610fa28d8895ea741
  harm: can let replicas copy a primary that has lost its data
- revision: "c05567af624d7797"
  released: 314d240a6d56cef6550fedebce1bc3c61fa360c71c672496790f35d8175d1997
  corrects: replicas keep their data until the primary has shown its own, and join only with a complete copy
  worksBeside: [1]
- revision: "291d08ec1b77355f"
  released: 459ecfbd29cc29a2f8416e01851aea20b16a969082e1a7e9c8ef8d38d09f5062
  corrects: a restore brings back module types and search indexes, Valkey dumps hash fields that expire, and expired keys fail no proof
  worksBeside: [1, 2]
- revision: "0caa3de99ea754fe"
  released: e9f3f9efa43a9c48c017093a77413b8f8fa8cd7ecf87d109a521ce48e3aca678
  corrects: its scripts leave more of the size limits to your own
  worksBeside: [1, 2, 3]
- revision: "9e14d6046f319d4a"
  released: 6e91f28af04e3e602e16557e5ae7954b39c552730f1297af46fa0f4f33144e34
  corrects: a backup or a restore fails when a program is missing or fails
  worksBeside: [1, 2, 3, 4]
findsUnreadyPodsSince: 2
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /data}
  port: {variable: HOOK_PORT, is: Port, example: "6379", found: true}
  user: {variable: HOOK_USER, is: Name, example: default, found: true}
  passwordFile: {variable: HOOK_PASSWORD_FILE, is: File, example: /etc/redis-secret/password, found: true}
  configFile: {variable: HOOK_CONFIG_FILE, is: File, example: /etc/redis/redis.conf, found: true}
  tlsFolder: {variable: HOOK_TLS_FOLDER, is: Folder, example: /etc/redis-tls, found: true}
needs:
- {port: 6379, versions: [1], write: "let Redis listen there, without TLS"}
- {variable: REDISCLI_AUTH, versions: [1], if: [requirepass, REDIS_PASSWORD], write: "set it to the password, for redis-cli"}
- {word: masterauth, versions: [1], if: [requirepass], write: "add the argument --masterauth with the password, for the replicas"}
- {not: REDIS_REPLICATION_MODE, write: "remove it, and use the official image as in examples/redis: Bitnami's start script would choose the primary, too"}
- {not: --tls-port, versions: [1], write: "serve the clients without TLS, as the hooks expect"}
