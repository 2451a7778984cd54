# Policy for the StatefulSet rabbitmq, with RabbitMQ 3.10 to 4. Apply it before the StatefulSet.
# `guardian explain --full -f examples/rabbitmq-basic` prints its hooks and scripts. Their sources are in engines/rabbitmq-basic.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rabbitmq-basic-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: rabbitmq-basic
    selector:
      matchLabels:
        app: rabbitmq
