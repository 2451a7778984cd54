apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: mongodb
protect:
  quorum: majority
  disruptionBudget: true
update: {strategy: guarded}
role: {script: hello.sh, every: 3s}
writes: {script: writes.sh, every: 5s, timeout: 4s}
hooks:
  init: {script: forget.sh, timeout: 2m, onFailure: block}
  bootstrap: {script: member.sh, timeout: 2m, retries: 5}
  # A replica set accepts one change of its members at a time.
  join: {script: member.sh, timeout: 12h, retries: 5, backoff: 2s, parallel: false}
  rejoin: {script: member.sh, timeout: 1h, retries: 5, backoff: 2s}
  switchover: {script: member.sh, target: "role:primary", timeout: 60s}
  leave: {script: member.sh, target: any, timeout: 2m, retries: 10, backoff: 2s}
metrics:
- name: mongodb_last_write_timestamp_seconds
  type: gauge
  help: "Time of the last write that the member has; the lag is the difference from the primary's"
  script: hello.sh
tasks:
  dump: {script: backup-dump.sh, timeout: 12h}
  load: {script: backup-load.sh, target: "role:primary", timeout: 24h}
  verify: {script: backup-verify.sh, target: "role:primary", timeout: 12h}
  inventory: {script: backup-inventory.sh, target: "role:primary", timeout: 10m}
drill:
  # mongosh needs seconds to start, so there is no client that connects for each write.
  session: {script: drill.sh, timeout: 30s}
  list: {script: drill.sh}
  members: {script: drill.sh}
  fill: {script: drill.sh}
