apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
metrics:
- {name: guardian_up, type: gauge, command: [a]}
