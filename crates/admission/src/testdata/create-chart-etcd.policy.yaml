apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: stateful-critical}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: etcd
  namespace: data
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    protect: {priorityClassName: stateful-critical, minReplicas: 3, deletion: deny}
    inject: {ownPreStop: replace}
    readyAfter: join
    hooks:
      rejoin: {script: health.sh, timeout: 50s}
      preStop: {command: [etcdctl, move-leader], timeout: 15s}
  health.sh: |
    #!/bin/sh
    exec etcdctl endpoint health
