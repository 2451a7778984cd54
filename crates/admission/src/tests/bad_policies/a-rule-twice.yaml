apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {usage: memory, above: 85%}, do: [recreate]}
- {name: a, when: {usage: cpu, above: 1500m}, do: [recreate]}
