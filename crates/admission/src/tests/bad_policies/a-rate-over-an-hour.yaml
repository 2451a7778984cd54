apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
metrics:
- {name: keys, type: gauge, command: [a]}
- {name: ops, type: counter, every: 30s, command: [a]}
rules:
- {name: a, when: {metric: ops, rate: 1h, above: 10}, do: [recreate]}
