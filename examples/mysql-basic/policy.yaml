# Policy for the StatefulSet mysql, with MySQL 5.7 to 9 or MariaDB 10.5 to 12, alone or with asynchronous replicas. Apply it before the StatefulSet.
# `guardian explain --full -f examples/mysql-basic` prints its hooks and scripts. Their sources are in engines/mysql-basic.
apiVersion: v1
kind: ConfigMap
metadata:
  name: mysql-basic-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: mysql-basic
    selector:
      matchLabels:
        app: mysql
