apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: galera
protect:
  quorum: majority
  disruptionBudget: true
update: {strategy: guarded}
writes: {script: writes.sh, every: 10s, timeout: 8s}
hooks:
  init:
    script: create.sh
    timeout: 10m
    onFailure: block
  position:
    script: position.sh
    # The server's recovery takes long after a crash in a large transaction, and begins again if it is cut off.
    timeout: 2h
    alive:
      command: [sh, -c, 'exec mariadb --host="${CLIENT_SERVICE:=galera-client}" --user=app --connect-timeout=3 --execute="select 1"']
  restart:
    script: first.sh
  rejoin:
    script: synced.sh
    # A state transfer copies all data.
    timeout: 12h
  fence:
    script: fence.sh
    timeout: 30s
  # Members stop one after the other. Those that leave at the same moment look as if they were cut off, and take the quorum with them.
  # The remainder keeps the pause within the hook's timeout, whatever the first ordinal is.
  preStop:
    command: [sh, -c, "sleep $((GUARDIAN_ORDINAL % 9 * 3))"]
tasks:
  dump: {script: backup-dump.sh, timeout: 12h}
  load: {script: backup-load.sh, target: any, timeout: 24h}
  verify: {script: backup-verify.sh, target: any, timeout: 12h}
  inventory: {script: backup-inventory.sh, target: any, timeout: 10m}
  purge-binary-logs: {script: purge.sh, timeout: 10m}
drill:
  write: {script: drill.sh}
  session: {script: drill.sh}
  list: {script: drill.sh}
  members: {script: drill.sh}
  fill: {script: drill.sh}
