about: Kafka in KRaft mode, whose brokers stop only while all partitions have their replicas
supports: Kafka 3.9 or 4
notes: |
  The node.id of a pod has to be its ordinal. The first three pods are brokers and controllers, and stay; further ones are brokers only.
  The next broker is updated or drained when no partition lacks a replica. Before a scale-in, partitions are moved away; after a scale-out, move some yourself.
  With ACLs, User:ANONYMOUS needs Describe and DescribeConfigs on all topics and Describe on the cluster; for a scale-in, also Alter on the cluster.
  The hooks read all partitions each second while they wait. For 10,000 partitions, that takes 1 to 2 s of processor time.
level: full
sameDatabaseAs: kafka-basic
manifest:
  name: kafka-policy
  statefulSet: kafka
  keepsUnusedFunctions: true
  scripts:
  - scripts/broker.sh
  - scripts/writes.sh
  - scripts/drill.sh
versions:
- revision: "d7ff43a8908d8f13"
  released: 858a0e0dac47a49f5d493496eec17e584708649fd4e0cc06ddcb992b5388022d
  harm: can start an empty broker that wipes partitions, and delete the only copy of a restored one
- revision: "51fe4e426a3ae737"
  released: 4696a438f4b1ea94127c70eafa670666e526da389e3a348944627c52d7e020a6
  corrects: empty brokers that become leaders, deleted logs that no other broker has, and checks that ACLs or other node ids mislead
  worksBeside: [1]
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /var/lib/kafka/data/logs}
needs:
- {port: 9092, write: "let each broker have a listener there without TLS or SASL, for the hooks"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: KAFKA_CLIENT_USERS, uncertain: true, write: "the listener on 9092 has to be PLAINTEXT, for the hooks. If it is not, use kafka-basic"}
- {not: "SASL_", uncertain: true, write: "the listener on 9092 has to be PLAINTEXT, for the hooks. If it is not, use kafka-basic"}
- {not: ZOOKEEPER_CONNECT, write: "migrate to KRaft first"}
- {not: StandardAuthorizer, uncertain: true, write: "allow User:ANONYMOUS to describe all topics and the cluster, for the hooks; if it may, ignore this"}
- {mount: /tmp, if: ['"readOnlyRootFilesystem":true'], write: mount an emptyDir there, versions: [1]}
stages:
  incidents: {seconds: 900, sampled: true}
