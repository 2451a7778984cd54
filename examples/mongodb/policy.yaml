# Policy for the StatefulSet mongodb, with MongoDB 7.0. Apply it before the StatefulSet.
# `guardian explain --full -f examples/mongodb` prints its hooks and scripts. Their sources are in engines/mongodb.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mongodb-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: mongodb
    selector:
      matchLabels:
        app: mongodb
