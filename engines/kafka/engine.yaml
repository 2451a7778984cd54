about: Kafka in KRaft mode, whose brokers stop only while all partitions have their replicas
supports: Kafka 3.9
notes: |
  The node.id of a pod has to be its ordinal. The first three pods are brokers and controllers, and stay; further ones are brokers only.
  The next broker is updated or drained when no partition lacks a replica. Before a scale-in, partitions are moved away; after a scale-out, move some yourself.
manifest:
  name: kafka-policy
  statefulSet: kafka
  scripts:
  - scripts/broker.sh
versions:
- revision: "d7ff43a8908d8f13"
  released: 858a0e0dac47a49f5d493496eec17e584708649fd4e0cc06ddcb992b5388022d
with:
  dataFolder: {variable: DATA_FOLDER, is: Folder, example: /var/lib/kafka/data/logs}
needs:
- {port: 9092, write: "let each broker have a listener there without TLS or SASL, for the hooks"}
- {word: Parallel, write: "set `podManagementPolicy: Parallel`"}
- {not: KAFKA_CLIENT_USERS, write: "the listener on 9092 has to be PLAINTEXT, for the hooks; if it is, ignore this"}
- {not: ZOOKEEPER_CONNECT, write: "migrate to KRaft first"}
- {mount: /tmp, if: ['"readOnlyRootFilesystem":true'], write: mount an emptyDir there}
