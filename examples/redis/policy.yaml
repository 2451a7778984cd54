# Policy for the StatefulSet redis-sts, with Redis 7 or 8. Apply it before the StatefulSet.
# `guardian explain --full -f examples/redis` prints its hooks and scripts. Their sources are in engines/redis.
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
    from: redis
    selector:
      matchLabels:
        app: redis
    container: redis
    protect:
      priorityClassName: stateful-critical
