apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: stateful-critical}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: storage}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: minio
  namespace: data
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    protect: {priorityClassName: stateful-critical, spread: [topology.kubernetes.io/zone]}
    hooks:
      init: {command: [minio, --version]}
      preStop: {command: [mc, admin, service, stop], timeout: 3m}
