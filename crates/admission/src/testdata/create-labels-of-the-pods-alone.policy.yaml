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
    hooks: {preStop: {command: [a]}}
