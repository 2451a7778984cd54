about: Redis with replicas, one of which takes over when the primary goes or is lost
versions:
- revision: "1bd8914867274c83"
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /data}
needs:
- {port: 6379, write: "let Redis listen there, without TLS"}
- {variable: REDISCLI_AUTH, if: [requirepass, REDIS_PASSWORD], write: "set it to the password, for redis-cli"}
- {word: masterauth, if: [requirepass], write: "add the argument --masterauth with the password, for the replicas"}
- {not: REDIS_REPLICATION_MODE, write: "remove it, and use the official image as in examples/redis-failover: Bitnami's start script would choose the primary, too"}
- {not: --tls-port, write: "serve the clients without TLS, as the hooks expect"}
