about: Kafka as its chart runs it
supports: Kafka 3.3 to 4
notes: |
  The chart creates the cluster. The policy updates the active controller last, and lets a broker stop only when its partitions have all their replicas.
  The hooks take the listener, TLS and the login from the running server. With SASL, one listener has to offer the mechanism PLAIN.
  Before a scale-in, move the partitions off the broker yourself.
manifest:
  name: kafka-basic-policy
  statefulSet: kafka
  scripts:
  - scripts/role.sh
  - scripts/in-sync.sh
  - scripts/writes.sh
  - scripts/under-replicated.sh
  - scripts/preflight.sh
  - scripts/drill.sh
versions:
- revision: "72cdac87d95ae92b"
  released: 84078854240d7b82cea58add2e46571129bb3c8128556df5852b9a2103e8c714
with:
  clientCertificate: {variable: CLIENT_CERTIFICATE_FILE, is: File, found: true, example: /etc/tls/client.crt}
  clientKey: {variable: CLIENT_KEY_FILE, is: File, found: true, example: /etc/tls/client.key}
  drillPort: {variable: DRILL_PORT, is: Port, found: true, example: "9092"}
