apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: opensearch
protect:
  priorityClassName: stateful-guardian-database
  # A shard with one replica can miss only one node, however many nodes there are.
  quorum: all-but-one
  disruptionBudget: true
role: {script: role.sh, every: 5s}
writes: {script: writes.sh, every: 15s, timeout: 12s}
identity: {script: identity.sh, on: "role:manager"}
update: {strategy: guarded, last: "role:manager"}
inspect: {script: stop-server.sh, every: 5m, env: {SERVER_PROGRAMS: java}}
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: java}}
hooks:
  rejoin: {script: rejoin.sh, firstStart: true, timeout: 10m, retries: 72, backoff: 1s}
  # The node with the other copy may belong to another StatefulSet, or may have failed since the last `rejoin`.
  beforeUpdate: {script: may-stop.sh, idempotent: true, timeout: 10m, retries: 72, backoff: 1s}
  leave: {script: leave.sh, idempotent: true, timeout: 10m, retries: 72, backoff: 1s}
  afterLeave: {script: after-leave.sh, idempotent: true, timeout: 2m}
tasks:
  preflight: {script: preflight.sh}
monitor: {script: monitor.sh}
metrics:
- name: opensearch_unassigned_shards
  type: gauge
  help: Copies of shards that no node has
  script: metrics.sh
  every: 30s
- name: opensearch_nodes
  type: gauge
  help: Nodes in the cluster
  script: metrics.sh
  every: 30s
drill:
  write: {script: drill.sh}
  list: {script: drill.sh}
  members: {script: drill.sh}
