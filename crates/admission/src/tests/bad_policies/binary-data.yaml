apiVersion: v1
kind: ConfigMap
metadata: {name: redis, labels: {stateful-guardian.io/policy: "true"}}
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
binaryData: {tool: AAEC}
