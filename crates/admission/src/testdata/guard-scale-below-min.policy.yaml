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
    selector: {matchLabels: {app: redis}}
    protect: {minReplicas: 2}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis-sts
  labels: {app: redis}
---
apiVersion: v1
kind: Namespace
metadata:
  name: redis
