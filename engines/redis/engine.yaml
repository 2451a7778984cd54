about: Redis with replicas
versions:
- revision: "5e3cbb2145ee70ca"
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /data}
needs:
- {port: 6379, write: "let Redis listen there, without TLS"}
- {variable: REDISCLI_AUTH, if: [requirepass, REDIS_PASSWORD], write: "set it to the password, for redis-cli"}
- {word: masterauth, if: [requirepass], write: "add the argument --masterauth with the password, for the replicas"}
- {not: REDIS_REPLICATION_MODE, write: "remove it, and use the official image as in examples/redis: Bitnami's start script would choose the primary, too"}
- {not: --tls-port, write: "serve the clients without TLS, as the hooks expect"}
