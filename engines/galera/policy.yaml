apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
selector:
  matchLabels:
    app: galera
protect:
  quorum: majority
  disruptionBudget: true
update: {strategy: guarded}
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
  fence:
    script: fence.sh
    timeout: 30s
  # One after the other: members that leave at the same moment look as if they were cut off, and take the quorum with them.
  preStop:
    command: [sh, -c, "sleep $((GUARDIAN_ORDINAL * 3))"]
