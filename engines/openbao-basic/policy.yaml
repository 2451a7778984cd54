apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: vault
container: vault
protect:
  priorityClassName: stateful-guardian-database
  quorum: majority
  disruptionBudget: true
role:
  script: role.sh
writes:
  script: writes.sh
  every: 10s
  timeout: 5s
# An active server must not be newer than its standbys.
update: {strategy: guarded, last: "role:active"}
inspect: {script: stop-server.sh, every: 5m, env: {SERVER_PROGRAMS: bao vault}}
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: bao vault}}
hooks:
  # The timeout includes the time until somebody unseals the pod.
  rejoin:
    script: rejoin.sh
    firstStart: true
    timeout: 1h
    backoff: 1s
  # This is no `switchover`, because without a token the role moves only when the server stops.
  beforeUpdate:
    script: step-down.sh
    timeout: 60s
tasks:
  preflight: {script: preflight.sh}
metrics:
- name: openbao_sealed
  type: gauge
  help: 1 while the server is sealed
  script: metrics.sh
  every: 30s
- name: openbao_raft_applied_index
  type: gauge
  help: Index of the last Raft entry that the server has applied
  script: metrics.sh
  every: 30s
drill:
  write: {script: drill.sh}
  list: {script: drill.sh}
