apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: rabbitmq
protect:
  priorityClassName: stateful-guardian-database
  quorum: majority
  disruptionBudget: true
update: {strategy: guarded}
inspect: {script: stop-server.sh, every: 5m, env: {SERVER_PROGRAMS: beam.smp}}
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: beam.smp}}
hooks:
  rejoin: {script: caught-up.sh, timeout: 1h, retries: 5, firstStart: true}
writes: {script: writes.sh, every: 10s, timeout: 8s}
metrics:
- name: rabbitmq_running_nodes
  type: gauge
  help: "Nodes of the cluster to which this node is connected, including itself"
  every: 30s
  script: metrics.sh
- name: rabbitmq_resource_alarms
  type: gauge
  help: "Memory and disk alarms in the cluster. Any of them blocks all publishers"
  every: 30s
  script: metrics.sh
tasks:
  preflight: {script: preflight.sh, timeout: 60s}
drill:
  write: {script: drill.sh}
  list: {script: drill.sh}
  members: {script: drill.sh}
  fill: {script: drill.sh}
