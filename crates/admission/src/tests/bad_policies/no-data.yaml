apiVersion: v1
kind: ConfigMap
metadata: {name: redis, labels: {stateful-guardian.io/policy: "true"}}
