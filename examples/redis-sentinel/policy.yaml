# Policy for the StatefulSet redis, with Redis 6.2 or later, or Valkey, and Sentinel. Apply it before the StatefulSet.
# `guardian explain --full -f examples/redis-sentinel` prints its hooks and scripts. Their sources are in engines/redis-sentinel.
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
    from: redis-sentinel
    selector:
      matchLabels:
        app: redis
    container: redis
