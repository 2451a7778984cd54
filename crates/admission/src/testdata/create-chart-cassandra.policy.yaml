apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: stateful-critical}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: cassandra
  namespace: data
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    container: cassandra
    protect: {priorityClassName: stateful-critical, spread: [topology.kubernetes.io/zone, kubernetes.io/hostname]}
    hooks:
      preStop: {command: [nodetool, disablebinary], timeout: 20s}
      leave: {command: [nodetool, decommission], timeout: 6h}
      rejoin: {command: [nodetool, repair, -pr], timeout: 1h, retries: 2}
