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
    role: {command: [role]}
    hooks: {switchover: {command: [switchover], target: "role:primary"}}
---
apiVersion: v1
kind: Pod
metadata:
  name: redis-sts-0
  uid: 3f1c5a52-8a53-4a0e-9d2c-4b5a3c0d7e11
  labels: {stateful-guardian.io/guarded: "true", stateful-guardian.io/role: primary}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis-sts
  labels: {app: redis}
spec: {replicas: 3}
---
apiVersion: v1
kind: Namespace
metadata:
  name: redis
