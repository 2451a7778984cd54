apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
metrics:
- {name: keys, type: gauge, command: [a]}
- {name: ops, type: counter, every: 30s, command: [a]}
rules:
- {name: a, when: {metric: keys, absent: true, below: 3, for: 1m}, until: {above: 5}, do: [recreate]}
