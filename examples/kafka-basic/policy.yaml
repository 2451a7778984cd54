# Policy for the StatefulSet kafka, with Kafka 3.3 to 4. Apply it before the StatefulSet.
# `guardian explain --full -f examples/kafka-basic` prints its hooks and scripts. Their sources are in engines/kafka-basic.
apiVersion: v1
kind: ConfigMap
metadata:
  name: kafka-basic-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: kafka-basic
    selector:
      matchLabels:
        app: kafka
