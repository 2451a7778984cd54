about: Kafka as its chart runs it
supports: Kafka 3.3 to 4
notes: |
  The chart creates the cluster. The policy updates the active controller last, and lets a broker stop only when its partitions have all their replicas.
  The hooks take the listener, TLS and the login from the running server. With SASL, one listener has to offer the mechanism PLAIN.
  Before a scale-in, move the partitions off the broker yourself.
level: basic
database:
  title: Kafka
  manual: {title: Kafka, page: kafka.md}
  logic: Kafka
  signs:
    servers: [kafka-server-start.sh, kafka-server-start]
    tools: [connect-distributed.sh, connect-mirror-maker.sh]
    images: [kafka]
    variables: [KAFKA_PROCESS_ROLES, KAFKA_CFG_, KAFKA_LISTENERS, KAFKA_LOG_DIRS]
    decisive: [KAFKA_PROCESS_ROLES]
    probes: [kafka-broker-api-versions]
    port: 9092
  elects: true
  formedBy: [zookeeper.connect=, ZOOKEEPER_CONNECT=, KAFKA_CFG_PROCESS_ROLES]
  dataFolderKeys: [log.dirs, KAFKA_LOG_DIRS, KAFKA_CFG_LOG_DIRS]
manifest:
  name: kafka-basic-policy
  statefulSet: kafka
  scripts:
  - scripts/role.sh
  - scripts/in-sync.sh
  - scripts/writes.sh
  - scripts/monitor.sh
  - scripts/under-replicated.sh
  - scripts/preflight.sh
  - scripts/drill.sh
versions:
- revision: "72cdac87d95ae92b"
  released: 84078854240d7b82cea58add2e46571129bb3c8128556df5852b9a2103e8c714
- revision: "69781e0f4401f517"
  released: 96ca856cff8f4c665e0cd36de0dd70363d87a4eae0ec1087524707115faeabec
  corrects: each warning and error of the preflight task names its rule, so that a scan tells risks from what was not checked
  worksBeside: [1]
- revision: a3dfa8ee868c5d13
  released: 9d471a9163d3d980dcb6dab77c67aae8ed12f1fcd22ee4f31764ce36d97ba56d
  corrects: its pods get a PriorityClass; its checks take less CPU
  worksBeside: [1, 2]
with:
  clientCertificate: {variable: CLIENT_CERTIFICATE_FILE, is: File, found: true, example: /etc/tls/client.crt}
  clientKey: {variable: CLIENT_KEY_FILE, is: File, found: true, example: /etc/tls/client.key}
  drillPort: {variable: DRILL_PORT, is: Port, found: true, example: "9092"}
stages:
  charts: {seconds: 150, sampled: true}
