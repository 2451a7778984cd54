about: RabbitMQ as its chart runs it
supports: RabbitMQ 3.10 to 4
notes: |
  The chart forms the cluster. The policy lets the next pod go only when the replicas of the quorum queues in the previous one have caught up.
  A classic queue lives on one node, and is unavailable while that node restarts.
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
