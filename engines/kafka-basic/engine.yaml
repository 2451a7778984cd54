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
  - scripts/inspect.sh
  - scripts/drill.sh
  - ../shared/stop-server.sh
with:
  clientCertificate: {variable: CLIENT_CERTIFICATE_FILE, is: File, found: true, example: /etc/tls/client.crt}
  clientKey: {variable: CLIENT_KEY_FILE, is: File, found: true, example: /etc/tls/client.key}
  drillPort: {variable: DRILL_PORT, is: Port, found: true, example: "9092"}
