# What the team that owns redis-sts wants done for it, in its own words. One `kubectl apply` and the guardian does it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: redis-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    selector:
      matchLabels:
        app: redis
    container: redis
    protect:
      priorityClassName: stateful-critical
    hooks:
      init:
        script: init.sh
      rejoin:
        script: rejoin.sh
        timeout: 90s
        retries: 3
        backoff: 2s
      preStop:
        command: [redis-cli, shutdown, save]
        timeout: 30s
  init.sh: |
    #!/bin/sh
    # Before every start, with the data volume mounted and the server not yet running.
    set -eu
    echo "$GUARDIAN_POD" > /data/last-start
  rejoin.sh: |
    #!/bin/sh
    # A pod that came back: every pod but the first replicates from the first, under the name that it keeps wherever it runs.
    set -eu
    until redis-cli ping | grep -q PONG; do sleep 0.2; done
    if [ "$GUARDIAN_ORDINAL" = 0 ]; then
      redis-cli replicaof no one
    else
      redis-cli replicaof "$GUARDIAN_SET-0.$GUARDIAN_SERVICE" 6379
    fi
---
# Made once for a cluster, by its administrators: a policy can only name a PriorityClass that exists.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: stateful-critical
value: 1000000
description: Databases under a guardian. They make room for themselves before stateless pods do.
