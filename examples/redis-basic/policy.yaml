# Policy for the StatefulSet redis, with Redis 6.2 or later, or Valkey. Apply it before the StatefulSet.
# `guardian explain --full -f examples/redis-basic` prints its hooks and scripts. Their sources are in engines/redis-basic.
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
    from: redis-basic
    selector:
      matchLabels:
        app: redis
    container: redis
