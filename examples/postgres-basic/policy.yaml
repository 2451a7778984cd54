# Policy for the StatefulSet postgres, with PostgreSQL 13 to 18, alone or with streaming replication. Apply it before the StatefulSet.
# `guardian explain --full -f examples/postgres-basic` prints its hooks and scripts. Their sources are in engines/postgres-basic.
apiVersion: v1
kind: ConfigMap
metadata:
  name: postgres-basic-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: postgres-basic
    selector:
      matchLabels:
        app: postgres
