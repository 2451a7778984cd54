apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: stateful-critical}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: rabbitmq
  namespace: data
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    selector:
      matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [rabbitmq]}]
    protect: {priorityClassName: stateful-critical, minReplicas: 3}
    inject: {ownPreStop: keep, initOrder: last}
    hooks:
      init: {command: [sh, -c, "rm -f /var/lib/rabbitmq/mnesia/*.pid"], timeout: 20s}
      preStop: {command: [rabbitmq-queues, await_online_quorum_plus_one], timeout: 90s}
      rejoin: {command: [rabbitmqctl, await_startup], timeout: 60s, when: running}
