apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: stateful-critical}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: galera
  namespace: data
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    selector: {matchLabels: {app.kubernetes.io/name: mariadb-galera}}
    protect: {priorityClassName: stateful-critical, spread: [kubernetes.io/hostname, topology.kubernetes.io/zone]}
    readyAfter: join
    hooks:
      rejoin: {script: wait-synced.sh, timeout: 40s, retries: 1, backoff: 5s}
      preStop: {command: [mariadb, -e, "SET GLOBAL wsrep_desync=ON"], timeout: 10s}
  wait-synced.sh: |
    #!/bin/bash
    set -eu
    mariadb -Nse "SHOW STATUS LIKE 'wsrep_local_state_comment'" | grep -q Synced
