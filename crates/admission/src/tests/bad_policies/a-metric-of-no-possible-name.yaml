apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
metrics:
- {name: redis-clients, type: gauge, command: [a]}
