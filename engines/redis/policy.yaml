apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: redis
container: redis
protect:
  priorityClassName: stateful-critical
# `init` reads the configuration that the init containers of a chart write.
inject: {initOrder: last}
role:
  script: role.sh
  every: 2s
  outdated: rejoin
writes:
  script: writes.sh
  on: "role:primary"
  every: 6s
  timeout: 5s
inspect: {script: inspect.sh, every: 1m, timeout: 20s}
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: redis-server valkey-server}}
hooks:
  init:
    script: new-volume.sh
    timeout: 60s
    onFailure: block
  bootstrap:
    script: bootstrap.sh
  # The timeout includes the time in which Redis loads and copies its data.
  join:
    script: follow.sh
    timeout: 10m
    retries: 3
    backoff: 2s
  rejoin:
    script: follow.sh
    timeout: 10m
    retries: 3
    backoff: 2s
  preStop:
    script: save.sh
    timeout: 30s
metrics:
- name: redis_connected_clients
  type: gauge
  help: Clients that are connected
  script: clients.sh
- name: redis_keys
  type: gauge
  help: Keys, by database
  script: keys.sh
  labels: [db]
tasks:
  dump: {script: backup-dump.sh, timeout: 12h}
  load: {script: backup-load.sh, target: "role:primary", timeout: 24h}
  verify: {script: backup-verify.sh, target: "role:primary", timeout: 12h}
  inventory: {script: backup-inventory.sh, target: "role:primary", timeout: 10m}
  adopt: {script: adopt.sh}
  preflight: {script: preflight.sh}
drill:
  write: {script: drill.sh}
  session: {script: drill.sh}
  list: {script: drill.sh}
  fill: {script: drill.sh}
  # Redis acknowledges a write before a replica has it.
  loss: unreplicated
