apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: stateful-critical}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: kafka
  namespace: data
  labels:
    stateful-guardian.io/policy: "true"
data:
  policy.yaml: |
    apiVersion: stateful-guardian.io/v1alpha1
    kind: GuardianPolicy
    container: kafka
    protect: {priorityClassName: stateful-critical, spread: [topology.kubernetes.io/zone]}
    readyAfter: join
    hooks:
      rejoin: {command: [/opt/kafka/bin/kafka-broker-api-versions.sh, --bootstrap-server, "localhost:9092"], timeout: 45s}
      preStop: {command: [/opt/kafka/bin/kafka-server-stop.sh], timeout: 2m}
