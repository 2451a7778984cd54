apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: etcd
protect:
  quorum: majority
  disruptionBudget: true
update: {strategy: guarded}
hooks:
  # etcd does not start before it is a member, so `join` would be too late for this.
  init:
    script: add.sh
    timeout: 10m
    onFailure: block
  join:
    script: promote.sh
    timeout: 5m
    retries: 10
  # A member is back when it has caught up. It may also have restarted before it got its vote.
  rejoin:
    script: promote.sh
    timeout: 5m
    retries: 10
  leave:
    script: remove.sh
    target: any
    timeout: 60s
    retries: 10
    backoff: 2s
writes: {script: writes.sh, every: 10s, timeout: 8s}
metrics:
- name: etcd_has_leader
  type: gauge
  help: "1 if the member knows a leader, so that it can write"
  every: 5s
  script: has-leader.sh
# Once most volumes are lost, nobody can be elected any more. To decide yourself what to do then, remove the rule, and run the task by hand:
# `guardian run etcd go-on-alone --pod POD`.
rules:
- name: majority-lost
  when: {metric: etcd_has_leader, below: 1, for: 15s}
  do: [{run: go-on-alone}]
tasks:
  dump: {script: backup.sh, timeout: 12h}
  load: {script: backup.sh, target: any, timeout: 24h}
  verify: {script: backup.sh, target: any, timeout: 12h}
  inventory: {script: backup.sh, target: any, timeout: 10m}
  go-on-alone:
    script: go-on-alone.sh
    timeout: 5m
    retries: 20
    backoff: 10s
drill:
  write: {script: drill.sh}
  list: {script: drill.sh}
  members: {script: drill.sh}
  fill: {script: drill.sh}
