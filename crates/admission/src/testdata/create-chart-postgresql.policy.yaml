apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: stateful-critical}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: postgresql
  namespace: data
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    container: postgresql
    selector: {matchLabels: {app.kubernetes.io/name: postgresql}}
    protect: {priorityClassName: stateful-critical, spread: [topology.kubernetes.io/zone], minReplicas: 1, deletion: deny}
    inject: {initOrder: "after:init-chmod-data"}
    hooks:
      init: {script: prepare.sh, timeout: 5m, onFailure: block, env: {WAL_KEEP: "64"}}
      preStop: {command: [pg_ctl, stop, -m, fast, -w], timeout: 50s}
      rejoin: {command: [pg_isready], timeout: 10s}
  prepare.sh: |
    #!/bin/sh
    set -eu
    rm -f "$PGDATA/postmaster.pid"
