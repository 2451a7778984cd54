apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: redis
container: redis
protect:
  priorityClassName: stateful-guardian-database
  quorum: all-but-one
  disruptionBudget: true
role:
  script: role.sh
writes:
  script: writes.sh
  on: "role:primary"
  every: 10s
  timeout: 5s
identity: {script: inspect.sh, every: 10s}
inspect: {script: inspect.sh, every: 30s, timeout: 20s}
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: redis-server valkey-server}}
update: {strategy: guarded}
hooks:
  init: {script: check-data.sh, timeout: 10m, onFailure: block, onlyChecks: true}
  # The timeout includes the time in which Redis loads and copies its data.
  rejoin:
    script: rejoin.sh
    firstStart: true
    timeout: 1h
    retries: 3
    backoff: 2s
  # It acts only in Redis Cluster, which has several primaries and so cannot use `switchover`.
  preStop:
    script: cluster-failover.sh
    timeout: 10s
tasks:
  dump: {script: backup-dump.sh, timeout: 12h}
  load: {script: backup-load.sh, target: "role:primary", timeout: 24h}
  verify: {script: backup-verify.sh, target: "role:primary", timeout: 12h}
  inventory: {script: backup-inventory.sh, target: "role:primary", timeout: 10m}
  preflight: {script: preflight.sh}
  reload-certificate: {script: inspect.sh, timeout: 1m, retries: 2}
monitor: {script: monitor.sh}
metrics:
- name: redis_connected_clients
  type: gauge
  help: Clients that are connected
  script: metrics.sh
  every: 30s
- name: redis_memory_used_bytes
  type: gauge
  help: Memory that the server has allocated
  script: metrics.sh
  every: 30s
- name: redis_connected_replicas
  type: gauge
  help: Replicas that are connected to this pod
  script: metrics.sh
  every: 30s
- name: tls_certificate_expiry_timestamp_seconds
  type: gauge
  help: End of validity of the certificate that clients see
  labels: [port]
  script: inspect.sh
  every: 30s
  timeout: 20s
- name: tls_certificate_files_changed
  type: gauge
  help: "1 if the TLS files have changed since the server loaded them"
  script: inspect.sh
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
  # Redis acknowledges a write before a replica or the disk has it.
  loss: unreplicated
