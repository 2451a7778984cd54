apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {usage: network, above: 85%}, do: [recreate]}
