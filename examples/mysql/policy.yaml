# Policy for the StatefulSet mysql, with MySQL 8.4. Apply it before the StatefulSet.
# `guardian explain --full -f examples/mysql` prints its hooks and scripts. Their sources are in engines/mysql.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mysql-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: mysql
    selector:
      matchLabels:
        app: mysql
