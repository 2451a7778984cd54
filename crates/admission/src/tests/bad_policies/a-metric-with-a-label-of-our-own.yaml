apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
metrics:
- {name: clients, type: gauge, command: [a], labels: [db, pod, instance]}
