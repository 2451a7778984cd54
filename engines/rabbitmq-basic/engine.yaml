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
versions:
- revision: "2098faa995443272"
  released: 00d9b1a19d02a790ab3652a513fc02f1635b999fb8dca34f9f4ab24f395e180a
- revision: "376f91f472a96d51"
  released: 2c3874746d3fe5ac56bf3bb9803d471c7cddc54377f3982b83d8f7e7e08ad5e9
  corrects: a drill no longer fails because one attempt to list the messages has kept them
  worksBeside: [1]
- revision: "2e087628c8c1a095"
  released: 9edcd0b73140e41ea0f0b3152ccdd1b3c359898c17a14fc17f6deeb11e462f94
  corrects: each warning and error of the preflight task names its rule, so that a scan tells risks from what was not checked
  worksBeside: [1, 2]
- revision: 2b809fc478273ae2
  released: cd8ef1c2e07d51dbbf319f3459a65768deb6f29a1f423c1079d56b096136a19f
  corrects: its pods get a PriorityClass
  worksBeside: [1, 2, 3]
unusable:
# These commands speak Erlang's distribution protocol, but only over IPv4 and without TLS.
- {parts: [writes, metrics], if: [proto_dist inet_tls, proto_dist inet6]}
stages:
  charts: {seconds: 240, sampled: true}
