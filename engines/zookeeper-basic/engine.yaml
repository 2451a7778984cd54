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
versions:
- revision: "8aa4f8b89cc98ba3"
  released: 94293f902d3a672e6c54bfd952aa13bff4bf3e25f81efe25029741b7f4f87f3f
- revision: "5dcb2ae211184912"
  released: ff951f04e82055c484fc4841482695fbc8c3717a023aa93a5e05aac5295a78b1
  corrects: each warning and error of the preflight task names its rule, so that a scan tells risks from what was not checked
  worksBeside: [1]
- revision: c0bf569c23c7b997
  released: 0eb8928d19f266bdfe9e324c54868075a5286ba3afaf446816a7c77d73ba564c
  corrects: its pods get a PriorityClass; its checks take less CPU
  worksBeside: [1, 2]
with:
  clientCertificate: {variable: CLIENT_CERTIFICATE_FILE, is: File, found: true, example: /etc/tls/client.crt}
  clientKey: {variable: CLIENT_KEY_FILE, is: File, found: true, example: /etc/tls/client.key}
  drillPort: {variable: DRILL_PORT, is: Port, found: true, example: "2181"}
stages:
  charts: {seconds: 150, sampled: true}
