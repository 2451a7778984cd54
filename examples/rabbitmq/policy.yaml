# Policy for the StatefulSet rabbitmq, with RabbitMQ 3.10 to 4.3, whose queues are quorum queues. Apply it before the StatefulSet.
# `guardian explain --full -f examples/rabbitmq` prints its hooks and scripts. Their sources are in engines/rabbitmq.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rabbitmq-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: rabbitmq
    selector:
      matchLabels:
        app: rabbitmq
    with:
      clientService: rabbitmq-client
