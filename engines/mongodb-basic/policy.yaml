apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: mongodb
protect:
  priorityClassName: stateful-guardian-database
  quorum: majority
  disruptionBudget: true
role: {script: role.sh, every: 3s}
identity: {script: inspect.sh, on: "role:primary"}
# The server logs some thirty lines for each login.
inspect: {script: inspect.sh, every: 1m, timeout: 40s}
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: mongod}}
update: {strategy: guarded}
# The chart's own init containers may move or upgrade the data, so the check runs after them.
inject: {initOrder: last}
hooks:
  init: {script: check-data.sh, timeout: 10m, onFailure: block, onlyChecks: true}
  rejoin: {script: caught-up.sh, timeout: 1h, retries: 12, firstStart: true}
  switchover: {script: step-down.sh, target: "role:primary", timeout: 60s, retries: 2}
writes: {script: writes.sh, every: 5s, timeout: 4s}
monitor: {script: monitor.sh}
metrics:
- name: mongodb_replication_lag_seconds
  type: gauge
  help: "Time between the last write of the primary and the last one that this member has"
  script: lag.sh
- name: tls_certificate_expiry_timestamp_seconds
  type: gauge
  help: End of validity of the certificate that clients see
  labels: [port]
  script: inspect.sh
  every: 30s
  timeout: 20s
tasks:
  dump: {script: backup-dump.sh, timeout: 12h}
  load: {script: backup-load.sh, target: "role:primary", timeout: 24h}
  verify: {script: backup-verify.sh, target: "role:primary", timeout: 12h}
  inventory: {script: backup-inventory.sh, target: "role:primary", timeout: 10m}
  preflight: {script: preflight.sh, timeout: 60s}
  store-password: {script: store-password.sh, target: "role:primary", timeout: 2m}
drill:
  # mongosh needs seconds to start, so there is no client that connects for each write.
  session: {script: drill.sh, timeout: 30s}
  list: {script: drill.sh}
  members: {script: drill.sh}
  fill: {script: drill.sh}
