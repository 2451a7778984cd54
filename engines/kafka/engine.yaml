about: Kafka in KRaft mode, whose brokers stop only while all partitions have their replicas
versions:
- revision: "d7ff43a8908d8f13"
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /var/lib/kafka/data/logs}
needs:
- {port: 9092, write: "let each broker have a listener there without TLS or SASL, for the hooks"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: KAFKA_CLIENT_USERS, write: "the listener on 9092 has to be PLAINTEXT, for the hooks; if it is, ignore this"}
- {not: ZOOKEEPER_CONNECT, write: "migrate to KRaft first"}
- {mount: /tmp, if: ['"readOnlyRootFilesystem":true'], write: mount an emptyDir there}
