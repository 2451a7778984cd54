apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {metric: clients, above: 5%}, do: [recreate]}
metrics:
- {name: clients, type: gauge, command: [a]}
