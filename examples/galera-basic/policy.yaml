# Policy for the StatefulSet galera, with Galera 4 in MariaDB 10.5 to 12, where the chart starts the cluster. Apply it before the StatefulSet.
# `guardian explain --full -f examples/galera-basic` prints its hooks and scripts. Their sources are in engines/galera-basic.
apiVersion: v1
kind: ConfigMap
metadata:
  name: galera-basic-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: galera-basic
    selector:
      matchLabels:
        app: galera
