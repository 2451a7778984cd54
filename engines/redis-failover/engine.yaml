about: Redis with replicas, one of which takes over when the primary goes or is lost
supports: Redis 7 or 8, or Valkey, and a failover
notes: |
  A replica takes over before the primary's pod goes, and after 30 s of silence; what no replica had is lost. The hooks find password and TLS in the pod.
  Without `appendonly yes`, a crashed primary can come back with an old snapshot. With data, run `CONFIG SET appendonly yes` in each pod before you configure it.
  Without `min-replicas-to-write 1`, no pod takes over from a primary on a lost node.
level: full
sameDatabaseAs: redis-basic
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
versions:
- revision: "1bd8914867274c83"
  released: cc26bf1cb6a8463ec9b4f44f9bad5d468d7d56b9c8ab609eec5667ad5d7c82e3
  harm: can promote an empty or stale replica, and so lose data
- revision: "7d34a7fa2da2b077"
  released: 17c937bfd2cffca49599256953e8bc2d90ac54d59244a2648aa8f9532106dc02
  corrects: a failover asks every replica, also a restarted one, and replicas join only with a complete copy
  worksBeside: [1]
  harm: stops a switchover halfway if the image lacks setsid
- revision: "6eca83758f5a9003"
  released: b5029f824525097a1cd04503ea7f44470bd9d455f70365bb298fe241527c62e6
  corrects: a restore brings back module types and search indexes, Valkey dumps hash fields that expire, expired keys fail no proof, and a deleted primary hands over
  worksBeside: [1, 2]
  harm: stops a switchover halfway if the image lacks setsid
- revision: "32b4d19912b7efae"
  released: 734fe2d223735d9f5ac13bccd441672a460c3b530d0f064a8e24dc604c192c80
  corrects: a start without the data and a rejected password are reported, a renewed certificate is served without a restart, and bootstrap and preStop wait for a background save
  worksBeside: [1, 2, 3]
  harm: stops a switchover halfway if the image lacks setsid
- revision: "8cb4c2c0bff092e3"
  released: cd4b9619c6270f6918c0dfada0eeed683fb70f2dac1b7e3ed434b9ec564adbab
  corrects: it reports what is running out; its pods get a PriorityClass; its checks take little CPU, and its scripts leave more of the size limits to your own
  worksBeside: [1, 2, 3, 4]
  harm: stops a switchover halfway if the image lacks setsid
- revision: "2501e312c018c295"
  released: 5555f8309b70d140bf94f4eac1d98c36a824320063cdee9aad177dac513d2878
  corrects: a missing or failing program is an error, and never gives a wrong answer; a switchover needs no setsid
  worksBeside: [1, 2, 3, 4, 5]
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
- {not: REDIS_REPLICATION_MODE, write: "remove it, and use the official image as in examples/redis-failover: Bitnami's start script would choose the primary, too"}
- {not: --tls-port, versions: [1], write: "serve the clients without TLS, as the hooks expect"}
stages:
  incidents: {seconds: 540}
  charts: {seconds: 180, sampled: true}
