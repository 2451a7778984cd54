apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {usage: cpu, above: 1, times: 3, within: 5m}, do: [recreate]}
