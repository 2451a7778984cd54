about: Kafka in KRaft mode, whose brokers stop only while all partitions have their replicas
supports: Kafka 3.9 or 4
notes: |
  The node.id of a pod has to be its ordinal. The first three pods are brokers and controllers, and stay; further ones are brokers only.
  The next broker is updated or drained when no partition lacks a replica. Before a scale-in, partitions are moved away; after a scale-out, move some yourself.
  With ACLs, User:ANONYMOUS needs Describe and DescribeConfigs on all topics and Describe on the cluster; for a scale-in, also Alter on the cluster.
  The hooks read all partitions each second while they wait. For 10,000 partitions, that takes 1 to 2 s of processor time.
level: full
frozen: true
sameDatabaseAs: kafka-basic
manifest:
  name: kafka-policy
  statefulSet: kafka
  scripts:
  - scripts/broker.sh
  - scripts/writes.sh
  - scripts/drill.sh
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /var/lib/kafka/data/logs}
needs:
- {port: 9092, write: "let each broker have a listener there without TLS or SASL, for the hooks"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: KAFKA_CLIENT_USERS, uncertain: true, write: "the listener on 9092 has to be PLAINTEXT, for the hooks. If it is not, use kafka-basic"}
- {not: "SASL_", uncertain: true, write: "the listener on 9092 has to be PLAINTEXT, for the hooks. If it is not, use kafka-basic"}
- {not: ZOOKEEPER_CONNECT, write: "migrate to KRaft first"}
- {not: StandardAuthorizer, uncertain: true, write: "allow User:ANONYMOUS to describe all topics and the cluster, for the hooks; if it may, ignore this"}
