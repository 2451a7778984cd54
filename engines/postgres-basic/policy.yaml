apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: postgres
protect:
  priorityClassName: stateful-guardian-database
  quorum: all-but-one
  disruptionBudget: true
update: {strategy: guarded}
role: {script: role.sh}
identity: {script: identity.sh, on: "role:primary"}
inspect: {script: inspect.sh, every: 30s, timeout: 20s}
# SIGTERM would wait for all clients to leave.
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: postgres postmaster, STOP_SIGNAL: INT}}
reserve: {script: reserve.sh, every: 10s, timeout: 20s}
# It also runs in standbys, because their primary may belong to another StatefulSet.
writes: {script: writes.sh, every: 10s, timeout: 8s}
# The chart's own init containers may move or upgrade the data, so the check runs after them.
inject: {initOrder: last}
hooks:
  init: {script: check-data.sh, timeout: 10m, onFailure: block, onlyChecks: true}
  # A crash recovery, or a copy of all data by the chart, can take hours.
  rejoin: {script: caught-up.sh, timeout: 12h, firstStart: true}
tasks:
  dump: {script: backup-dump.sh, timeout: 12h}
  load: {script: backup-load.sh, target: "role:primary", timeout: 24h}
  verify: {script: backup-verify.sh, target: "role:primary", timeout: 12h}
  inventory: {script: compare.sh, target: "role:primary", timeout: 10m}
  preflight: {script: preflight.sh}
  store-password: {script: store-password.sh, target: "role:primary", timeout: 2m}
  reindex-collations: {script: reindex-collations.sh, target: "role:primary", timeout: 24h}
  reload-certificate: {script: certificate.sh, timeout: 1m, retries: 2}
monitor: {script: monitor.sh}
metrics:
- name: postgres_follows
  type: gauge
  help: "1 if this is the primary, or a replica that is connected to it"
  script: metric.sh
- name: postgres_replay_lag_bytes
  type: gauge
  help: "WAL of the primary that this standby knows of and has not replayed yet"
  script: metric.sh
- name: postgres_connections_used_ratio
  type: gauge
  help: "Client connections as a share of max_connections"
  script: metric.sh
- name: tls_certificate_expiry_timestamp_seconds
  type: gauge
  help: End of validity of the certificate that clients see
  labels: [port]
  script: certificate.sh
  every: 30s
  timeout: 20s
- name: tls_certificate_files_changed
  type: gauge
  help: "1 if the TLS files have changed since the server loaded them"
  script: certificate.sh
  every: 30s
  timeout: 20s
rules:
- name: renewed-certificate
  when: {metric: tls_certificate_files_changed, above: 0}
  do: [{run: reload-certificate}]
drill:
  write: {script: drill.sh}
  session: {script: drill.sh}
  list: {script: drill.sh}
  fill: {script: drill.sh}
