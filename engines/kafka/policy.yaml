apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: kafka
protect:
  quorum: all-but-one
  disruptionBudget: true
  minReplicas: 3
members: true
role: {script: broker.sh}
writes: {script: writes.sh, every: 10s, timeout: 8s}
update: {strategy: guarded, last: "role:controller"}
hooks:
  init: {script: broker.sh, timeout: 5m, onFailure: block}
  join: {script: broker.sh, timeout: 12h}
  rejoin: {script: broker.sh, timeout: 12h}
  beforeUpdate: {script: broker.sh, timeout: 12h}
  preStop: {script: broker.sh, timeout: 3m}
  leave: {script: broker.sh, target: any, timeout: 12h, retries: 5}
  afterLeave: {script: broker.sh, timeout: 2m, retries: 5}
metrics:
- name: kafka_under_replicated_partitions
  type: gauge
  help: "Partitions of the cluster with a replica that is not in sync"
  on: "role:controller"
  script: broker.sh
drill:
  write: {script: drill.sh}
  list: {script: drill.sh}
  members: {script: drill.sh}
  fill: {script: drill.sh}
