# Policy for the StatefulSet etcd, with etcd 3.4 to 3.7. Apply it before the StatefulSet.
# `guardian explain --full -f examples/etcd` prints its hooks and scripts. Their sources are in engines/etcd.
apiVersion: v1
kind: ConfigMap
metadata:
  name: etcd-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: etcd
    # After the loss of most volumes, a person decides whether the last member continues alone.
    without: [rules.majority-lost]
    selector:
      matchLabels:
        app: etcd
