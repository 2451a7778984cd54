apiVersion: v1
kind: ConfigMap
metadata:
  name: b-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    hooks: {preStop: {command: [a]}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: a-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    hooks: {preStop: {command: [b]}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: c-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    selector: {matchLabels: {app: postgres}}
