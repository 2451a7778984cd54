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
    inject: {ownPreStop: first}
    hooks:
      preStop: {command: [sh, -c, 'echo $GUARDIAN_REASON; redis-cli shutdown save'], timeout: 30s, wait: 5s}
