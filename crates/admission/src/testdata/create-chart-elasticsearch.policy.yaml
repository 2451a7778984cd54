apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: stateful-critical}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: elasticsearch
  namespace: data
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    protect: {priorityClassName: stateful-critical, spread: [kubernetes.io/hostname]}
    inject: {initOrder: "after:sysctl"}
    hooks:
      init: {command: [bin/elasticsearch-node, --version], timeout: 1m}
      preStop: {script: exclude.sh, timeout: 4m}
  exclude.sh: |
    #!/bin/bash
    set -eu
    curl -fsS -XPUT localhost:9200/_cluster/settings -d "{\"transient\":{\"cluster.routing.allocation.exclude._name\":\"$GUARDIAN_POD\"}}"
