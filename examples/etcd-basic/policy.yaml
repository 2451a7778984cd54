# Policy for the StatefulSet etcd, with etcd 3.4 to 3.7. Apply it before the StatefulSet.
# `guardian explain --full -f examples/etcd-basic` prints its hooks and scripts. Their sources are in engines/etcd-basic.
apiVersion: v1
kind: ConfigMap
metadata:
  name: etcd-basic-policy
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    from: etcd-basic
    selector:
      matchLabels:
        app: etcd
    # The image of etcd has no shell.
    inject: {shell: "busybox:1.35"}
