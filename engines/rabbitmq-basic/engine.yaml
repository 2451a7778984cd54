about: RabbitMQ as its chart runs it
supports: RabbitMQ 3.10 to 4
notes: |
  The chart forms the cluster. The policy lets the next pod go only when the replicas of the quorum queues in the previous one have caught up.
  A classic queue lives on one node, and is unavailable while that node restarts.
level: basic
database:
  title: RabbitMQ
  manual: {title: RabbitMQ, page: rabbitmq.md}
  signs:
    servers: [rabbitmq-server]
    images: [rabbitmq]
    variables: [RABBITMQ_NODENAME, RABBITMQ_NODE_NAME, RABBITMQ_ERL, RABBITMQ_MNESIA_]
    probes: [rabbitmq-diagnostics, rabbitmqctl]
    port: 5672
  elects: true
  formedBy: [peer_discovery, cluster_formation, join_cluster]
  releases:
  - {title: RabbitMQ, images: [rabbitmq], numbers: 2, oldest: 3, upgrades: true, stops: ["3.11", "3.12", "3.13", "4.2"], movingTags: ["3.13", "4.3"]}
manifest:
  name: rabbitmq-basic-policy
  statefulSet: rabbitmq
  scripts:
  - scripts/caught-up.sh
  - scripts/writes.sh
  - scripts/metrics.sh
  - scripts/preflight.sh
  - scripts/drill.sh
  - ../shared/stop-server.sh
unusable:
# These commands speak Erlang's distribution protocol, but only over IPv4 and without TLS.
- {parts: [writes, metrics], if: [proto_dist inet_tls, proto_dist inet6]}
