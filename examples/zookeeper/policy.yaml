# Policy for the StatefulSet zookeeper, with ZooKeeper 3.8 and 3.9. Apply it before the StatefulSet.
# `guardian explain --full -f examples/zookeeper` prints its hooks and scripts. Their sources are in engines/zookeeper.
apiVersion: v1
kind: ConfigMap
metadata:
  name: zookeeper-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: zookeeper
    # After the loss of most volumes, a person decides whether the last member continues alone.
    without: [rules.majority-lost]
    selector:
      matchLabels:
        app: zookeeper
    with:
      clientService: zookeeper-client
