apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: stateful-critical}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: batch-low}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: zookeeper
  namespace: data
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    container: zookeeper
    protect: {priorityClassName: stateful-critical, override: true, spread: [topology.kubernetes.io/zone]}
    inject: {initOrder: "before:write-id"}
    readyAfter: join
    hooks:
      init: {command: [zkServer.sh, version]}
      rejoin: {command: [zkServer.sh, status], timeout: 30s}
      preStop: {command: [zkServer.sh, stop], timeout: 90s}
