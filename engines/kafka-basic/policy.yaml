apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: kafka
protect:
  priorityClassName: stateful-guardian-database
  quorum: all-but-one
  disruptionBudget: true
role: {script: role.sh, every: 5s}
inspect: {script: inspect.sh, every: 30s}
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: java}}
update: {strategy: guarded, last: "role:controller"}
hooks:
  rejoin: {script: in-sync.sh, timeout: 1h, retries: 12, firstStart: true}
  # Brokers of another StatefulSet may be restarting, too.
  beforeUpdate: {script: in-sync.sh, timeout: 1h}
writes: {script: writes.sh, every: 15s, timeout: 12s}
monitor: {script: monitor.sh}
metrics:
- name: kafka_under_replicated_partitions
  type: gauge
  help: "Partitions that this broker leads, and that have a replica which is not in sync"
  every: 60s
  script: under-replicated.sh
tasks:
  preflight: {script: preflight.sh}
drill:
  write: {script: drill.sh}
  list: {script: drill.sh}
  members: {script: drill.sh}
