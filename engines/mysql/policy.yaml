apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: mysql
protect:
  quorum: majority
  disruptionBudget: true
update: {strategy: guarded}
role: {script: role.sh, every: 2s}
writes: {script: writes.sh, every: 10s, timeout: 8s, on: "role:primary"}
hooks:
  init: {script: create.sh, timeout: 10m, onFailure: block}
  # This includes the init scripts of the image.
  bootstrap: {script: group.sh, when: running, timeout: 1h, retries: 5}
  # A clone ends the server, and this runs again when it has restarted.
  join: {script: group.sh, timeout: 12h, retries: 5, backoff: 2s}
  rejoin: {script: group.sh, timeout: 12h, retries: 5, backoff: 2s}
  switchover: {script: group.sh, target: "role:primary", timeout: 60s}
  leave: {script: group.sh, timeout: 2m, retries: 5}
  preStop: {script: close.sh}
tasks:
  dump: {script: backup-dump.sh, timeout: 12h}
  load: {script: backup-load.sh, target: "role:primary", timeout: 24h}
  verify: {script: backup-verify.sh, target: "role:primary", timeout: 12h}
  inventory: {script: backup-inventory.sh, target: "role:primary", timeout: 10m}
  purge-binary-logs: {script: purge.sh, timeout: 10m}
  preflight: {script: preflight.sh}
metrics:
- name: mysql_group_transactions_behind
  type: gauge
  help: "Transactions of the group that the member has not applied yet"
  script: behind.sh
drill:
  write: {script: drill.sh}
  session: {script: drill.sh}
  list: {script: drill.sh}
  members: {script: drill.sh}
  fill: {script: drill.sh}
