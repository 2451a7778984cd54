apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: redis
container: redis
protect:
  priorityClassName: stateful-guardian-database
  quorum: majority
  disruptionBudget: true
  # A primary alone accepts no write.
  minReplicas: 2
# `init` reads the configuration that the init containers of a chart write.
inject: {initOrder: last}
role:
  script: role.sh
  every: 2s
  # After each change of the primary, also by hand, the others follow it, and so does the former one.
  outdated: rejoin
  # A Service that selects the first pod by its name leads to the primary instead.
  pinned: move
# Its heartbeat also tells a failover how new the data of a restarted replica is.
writes:
  script: writes.sh
  on: "role:primary"
  every: 2s
  timeout: 5s
# preStop writes a snapshot, so this Redis is no cache, even without save points.
identity: {script: inspect.sh, every: 10s, env: {KEEPS_DATA: "true"}}
inspect: {script: inspect.sh, every: 30s, timeout: 20s, env: {KEEPS_DATA: "true"}}
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: redis-server valkey-server}}
update: {strategy: guarded}
hooks:
  init:
    script: new-volume.sh
    timeout: 60s
    onFailure: block
  bootstrap:
    script: bootstrap.sh
    timeout: 2m
  # The timeout includes the time in which Redis loads and copies its data.
  join:
    script: follow.sh
    timeout: 10m
    env: {PRIMARY_WAIT: "12"}
  # A failover cannot ask a pod in which this hook runs or waits for a retry. So it gives up soon, and is repeated later.
  rejoin:
    script: follow.sh
    timeout: 10m
    env: {PRIMARY_WAIT: "12"}
  # An eviction waits 100 s for it, whatever is left to try.
  switchover:
    script: switchover.sh
    target: "role:primary"
    timeout: 90s
    retries: 5
    backoff: 1s
  # A scale-in removes the last pods, whatever their role.
  leave:
    script: switchover.sh
    timeout: 90s
    retries: 5
    backoff: 1s
  preStop:
    script: stop.sh
    timeout: 30s
  fence:
    script: let-go.sh
    target: all
  failover:
    script: take-over.sh
    after: 30s
    loss: unreplicated
tasks:
  dump: {script: backup-dump.sh, timeout: 12h}
  load: {script: backup-load.sh, target: "role:primary", timeout: 24h}
  verify: {script: backup-verify.sh, target: "role:primary", timeout: 12h}
  inventory: {script: backup-inventory.sh, target: "role:primary", timeout: 10m}
  adopt: {script: adopt.sh}
  preflight: {script: inspect.sh}
  reload-certificate: {script: inspect.sh, timeout: 1m, retries: 2}
monitor: {script: monitor.sh}
metrics:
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
