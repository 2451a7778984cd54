apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: galera
protect:
  priorityClassName: stateful-guardian-database
  quorum: majority
  disruptionBudget: true
update: {strategy: guarded}
inspect: {script: inspect.sh, every: 30s, timeout: 20s}
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: mysqld mariadbd}}
writes: {script: writes.sh, every: 10s, timeout: 8s}
# The chart's own init containers may move or upgrade the data, so the check runs after them.
inject: {initOrder: last}
hooks:
  init: {script: check-data.sh, timeout: 10m, onFailure: block, onlyChecks: true}
  # A state transfer copies all data.
  rejoin: {script: synced.sh, timeout: 12h, firstStart: true}
tasks:
  dump: {script: backup-dump.sh, timeout: 12h}
  load: {script: backup-load.sh, target: any, timeout: 24h}
  verify: {script: backup-verify.sh, target: any, timeout: 12h}
  inventory: {script: backup-inventory.sh, target: any, timeout: 10m}
  purge-binary-logs: {script: purge.sh, timeout: 10m}
  preflight: {script: preflight.sh}
monitor: {script: monitor.sh}
metrics:
- name: galera_cluster_size
  type: gauge
  help: "Members of the component to which this member belongs"
  script: metric.sh
- name: galera_receive_queue
  type: gauge
  help: "Write sets that this member has received and not applied yet"
  script: metric.sh
drill:
  write: {script: drill.sh}
  session: {script: drill.sh}
  list: {script: drill.sh}
  members: {script: drill.sh}
  fill: {script: drill.sh}
