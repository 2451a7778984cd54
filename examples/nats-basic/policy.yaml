# Policy for the StatefulSet nats, with NATS 2.9 or later. Apply it before the StatefulSet.
# `guardian explain --full -f examples/nats-basic` prints its hooks and scripts. Their sources are in engines/nats-basic.
apiVersion: v1
kind: ConfigMap
metadata:
  name: nats-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: nats-basic
    selector:
      matchLabels:
        app: nats
    container: nats
