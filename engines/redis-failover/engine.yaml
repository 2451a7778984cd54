about: Redis with replicas, one of which takes over when the primary goes or is lost
supports: Redis 7 or 8 and a failover
notes: |
  Before the pod of the primary is drained, updated or scaled away, another one takes over, and pods that come back follow the current primary. If it is
  silent for 30 s, all replicas are asked, and the one with the newest data takes over. Replication is asynchronous, so what no replica had is lost.
  Without the arguments `--min-replicas-to-write 1 --min-replicas-max-lag 3`, no pod takes over from a primary on a lost node.
manifest:
  name: redis-policy
  statefulSet: redis-sts
  scripts:
  - ../redis/scripts/role.sh
  - ../redis/scripts/writes.sh
  - scripts/bootstrap.sh
  - ../redis/scripts/follow.sh
  - scripts/new-volume.sh
  - scripts/switchover.sh
  - scripts/let-go.sh
  - scripts/take-over.sh
  - ../redis/scripts/drill.sh
versions:
- revision: "1bd8914867274c83"
  released: cc26bf1cb6a8463ec9b4f44f9bad5d468d7d56b9c8ab609eec5667ad5d7c82e3
  harm: can promote an empty or stale replica, and so lose data
- revision: "3304c778c9089d08"
  corrects: a failover asks every replica, also a restarted one, and replicas join only with a complete copy
  worksBeside: [1]
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /data}
needs:
- {port: 6379, write: "let Redis listen there, without TLS"}
- {variable: REDISCLI_AUTH, if: [requirepass, REDIS_PASSWORD], write: "set it to the password, for redis-cli"}
- {word: masterauth, if: [requirepass], write: "add the argument --masterauth with the password, for the replicas"}
- {not: REDIS_REPLICATION_MODE, write: "remove it, and use the official image as in examples/redis-failover: Bitnami's start script would choose the primary, too"}
- {not: --tls-port, write: "serve the clients without TLS, as the hooks expect"}
