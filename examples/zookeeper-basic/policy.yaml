# Policy for the StatefulSet zookeeper, with ZooKeeper 3.4 to 3.9. Apply it before the StatefulSet.
# `guardian explain --full -f examples/zookeeper-basic` prints its hooks and scripts. Their sources are in engines/zookeeper-basic.
apiVersion: v1
kind: ConfigMap
metadata:
  name: zookeeper-basic-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: zookeeper-basic
    selector:
      matchLabels:
        app: zookeeper
