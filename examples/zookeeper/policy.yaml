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
    selector:
      matchLabels:
        app: zookeeper
    with:
      clientService: zookeeper-client
