# Policy for the StatefulSet galera, with MariaDB 10.11 to 11.8. Apply it before the StatefulSet.
# `guardian explain --full -f examples/galera` prints its hooks and scripts. Their sources are in engines/galera.
apiVersion: v1
kind: ConfigMap
metadata:
  name: galera-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: galera
    selector:
      matchLabels:
        app: galera
    with:
      clientService: galera-client
