apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: zookeeper
protect:
  priorityClassName: stateful-guardian-database
  quorum: majority
  disruptionBudget: true
role: {script: role.sh, every: 5s}
# ZooKeeper cannot transfer its leadership, and serves nobody during an election. So the leader goes last, and there is only one election.
update: {strategy: guarded, last: "role:leader"}
inspect: {script: stop-server.sh, every: 5m, env: {SERVER_PROGRAMS: java}}
stop: {script: stop-server.sh, every: 2s, env: {SERVER_PROGRAMS: java}}
hooks:
  rejoin: {script: caught-up.sh, timeout: 10m, retries: 5, firstStart: true}
writes: {script: writes.sh, every: 10s, timeout: 8s}
monitor: {script: monitor.sh}
metrics:
- name: zookeeper_serves
  type: gauge
  help: "1 if the member has a leader, so that clients can use it"
  script: metrics.sh
- name: zookeeper_outstanding_requests
  type: gauge
  help: "Requests that the member has received, but not answered yet"
  script: metrics.sh
tasks:
  preflight: {script: preflight.sh}
drill:
  write: {script: drill.sh}
  session: {script: drill.sh}
  list: {script: drill.sh}
  members: {script: drill.sh}
  fill: {script: drill.sh}
