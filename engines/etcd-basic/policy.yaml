apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: etcd
protect:
  priorityClassName: stateful-guardian-database
  quorum: majority
  disruptionBudget: true
role: {script: role.sh, every: 5s}
update: {strategy: guarded, last: "role:leader"}
inspect: {script: inspect.sh, every: 5m}
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: etcd}}
hooks:
  rejoin: {script: caught-up.sh, timeout: 10m, retries: 5, firstStart: true}
  switchover: {script: move-leader.sh, target: "role:leader", timeout: 30s, retries: 3, backoff: 2s}
writes: {script: writes.sh, every: 10s, timeout: 8s}
monitor: {script: monitor.sh}
metrics:
- name: etcd_quota_used_ratio
  type: gauge
  help: "Size of the member's database, divided by its space quota. At 1, etcd refuses writes"
  every: 30s
  script: quota.sh
tasks:
  dump: {script: backup.sh, timeout: 12h}
  load: {script: backup.sh, target: any, timeout: 24h}
  verify: {script: backup.sh, target: any, timeout: 12h}
  inventory: {script: backup.sh, target: any, timeout: 10m}
  preflight: {script: preflight.sh}
drill:
  write: {script: drill.sh}
  list: {script: drill.sh}
  members: {script: drill.sh}
  fill: {script: drill.sh}
