apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: nats
container: nats
protect:
  priorityClassName: stateful-guardian-database
  # A stream with three replicas can miss only one of them, however many servers there are.
  quorum: all-but-one
  disruptionBudget: true
role:
  script: role.sh
writes:
  script: writes.sh
  every: 10s
  timeout: 5s
update: {strategy: guarded, last: "role:leader"}
inspect: {script: stop-server.sh, every: 5m, env: {SERVER_PROGRAMS: nats-server}}
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: nats-server}}
hooks:
  rejoin:
    script: rejoin.sh
    firstStart: true
    timeout: 15m
    retries: 3
    backoff: 2s
tasks:
  preflight: {script: preflight.sh}
monitor: {script: monitor.sh}
metrics:
- name: nats_connections
  type: gauge
  help: Clients that are connected
  script: metrics.sh
  every: 30s
- name: nats_slow_consumers_total
  type: counter
  help: Clients and routes that could not keep up with their messages
  script: metrics.sh
  every: 30s
- name: nats_jetstream_storage_bytes
  type: gauge
  help: Size of the streams that this server has on disk
  script: metrics.sh
  every: 30s
drill:
  write: {script: drill.sh}
  list: {script: drill.sh}
