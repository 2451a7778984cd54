about: ZooKeeper as its chart runs it
supports: ZooKeeper 3.4 to 3.9
notes: |
  The chart lists the members. The policy updates the leader last, and waits until each member has synchronized with a leader.
  The hooks take the port and TLS from the running server.
level: basic
database:
  title: ZooKeeper
  manual: {title: ZooKeeper, page: zookeeper.md}
  signs:
    servers: [zkServer.sh, zookeeper-server-start.sh, start-zookeeper]
    images: [zookeeper]
    variables: [ZOO_SERVERS, ZOO_MY_ID, ZOOKEEPER_SERVERS]
    probes: [ruok, zkServer.sh]
    port: 2181
  elects: true
  formedBy: [ZOO_SERVERS, ZOOKEEPER_SERVERS, --servers=, server.0=, server.1=, ":2888:3888"]
manifest:
  name: zookeeper-basic-policy
  statefulSet: zookeeper
  scripts:
  - scripts/role.sh
  - scripts/caught-up.sh
  - scripts/writes.sh
  - scripts/monitor.sh
  - scripts/metrics.sh
  - scripts/preflight.sh
  - scripts/drill.sh
  - ../shared/stop-server.sh
with:
  clientCertificate: {variable: CLIENT_CERTIFICATE_FILE, is: File, found: true, example: /etc/tls/client.crt}
  clientKey: {variable: CLIENT_KEY_FILE, is: File, found: true, example: /etc/tls/client.key}
  drillPort: {variable: DRILL_PORT, is: Port, found: true, example: "2181"}
