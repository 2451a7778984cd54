# Policy for the StatefulSet kafka, with Kafka 3.9 or 4. Apply it before the StatefulSet.
# `guardian explain --full -f examples/kafka` prints its hooks and scripts. Their sources are in engines/kafka.
apiVersion: v1
kind: ConfigMap
metadata:
  name: kafka-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: kafka
    selector:
      matchLabels:
        app: kafka
