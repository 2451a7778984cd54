# Policy for the StatefulSet mongodb, with MongoDB 5.0 to 8. Apply it before the StatefulSet.
# `guardian explain --full -f examples/mongodb-basic` prints its hooks and scripts. Their sources are in engines/mongodb-basic.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mongodb-basic-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: mongodb-basic
    selector:
      matchLabels:
        app: mongodb
