apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: redis
container: redis
protect:
  priorityClassName: stateful-guardian-database
  # The Sentinels need a majority for a failover.
  quorum: majority
  disruptionBudget: true
role:
  script: role.sh
  every: 3s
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
  # An eviction waits 100 s for it, whatever is left to try.
  switchover:
    script: switchover.sh
    target: "role:primary"
    timeout: 90s
    retries: 5
    backoff: 2s
tasks:
  dump: {script: backup-dump.sh, timeout: 12h}
  load: {script: backup-load.sh, target: "role:primary", timeout: 24h}
  verify: {script: backup-verify.sh, target: "role:primary", timeout: 12h}
  inventory: {script: backup-inventory.sh, target: "role:primary", timeout: 10m}
  preflight: {script: preflight.sh}
  forget-dead-sentinels: {script: sentinels.sh, target: "role:primary", timeout: 5m}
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
- name: redis_sentinels_with_dead_entries
  type: gauge
  help: Sentinels that count dead ones, and can be reset safely
  script: sentinels.sh
  on: "role:primary"
  every: 1m
  timeout: 20s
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
- name: dead-sentinels
  when: {metric: redis_sentinels_with_dead_entries, above: 0}
  do: [{run: forget-dead-sentinels}]
drill:
  write: {script: drill.sh}
  session: {script: drill.sh}
  list: {script: drill.sh}
  fill: {script: drill.sh}
  # Redis acknowledges a write before a replica or the disk has it.
  loss: unreplicated
