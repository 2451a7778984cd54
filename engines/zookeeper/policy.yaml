apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: zookeeper
protect:
  quorum: majority
  disruptionBudget: true
role:
  script: role.sh
  every: 5s
# Without their leader, the members serve nobody until they have elected another one. So it is the last to go, and they do that once.
update: {strategy: guarded, last: "role:leader"}
# zkCli.sh starts a Java of its own, which takes seconds on a busy machine.
hooks:
  init:
    script: configure.sh
    timeout: 10m
    onFailure: block
  join:
    script: vote.sh
    timeout: 5m
    retries: 10
  # A member is back when it has synchronized with a leader. It may also have restarted before it got its vote.
  rejoin:
    script: vote.sh
    timeout: 5m
    retries: 10
  leave:
    script: remove.sh
    target: any
    timeout: 2m
    retries: 10
    backoff: 2s
writes: {script: writes.sh, every: 10s, timeout: 8s}
metrics:
- name: zookeeper_serves
  type: gauge
  help: "1 if the member has a leader, so that clients can use it"
  every: 5s
  script: serves.sh
# Once most volumes are lost, nobody can be elected any more. To decide yourself what to do then, remove the rule, and run the task by hand:
# `guardian run zookeeper go-on-alone --pod POD`.
rules:
- name: majority-lost
  when: {metric: zookeeper_serves, below: 1, for: 15s}
  do: [{run: go-on-alone}]
tasks:
  go-on-alone:
    script: go-on-alone.sh
    timeout: 1m
    retries: 20
    backoff: 10s
drill:
  write: {script: drill.sh}
  session: {script: drill.sh}
  list: {script: drill.sh}
  members: {script: drill.sh}
  fill: {script: drill.sh}
