apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: stateful-critical}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: mongodb
  namespace: data
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    protect: {priorityClassName: stateful-critical}
    inject: {initOrder: "before:exporter"}
    hooks:
      init: {command: [mongod, --version]}
      preStop: {command: [mongosh, --eval, "rs.stepDown(60)"], timeout: 75s}
      rejoin: {command: [mongosh, --eval, "rs.status().ok"], timeout: 20s}
