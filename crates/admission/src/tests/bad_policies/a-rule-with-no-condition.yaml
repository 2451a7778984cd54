apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {above: 85%}, do: [recreate]}
