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
    protect: {priorityClassName: stateful-critical}
    hooks: {preStop: {command: [redis-cli, shutdown, save], timeout: 40s}}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: stateful-critical
value: 1000
