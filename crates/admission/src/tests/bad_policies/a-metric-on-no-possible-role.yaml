apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
role: {script: rejoin.sh}
metrics:
- {name: clients, type: gauge, command: [a], on: "role:the primary"}
