apiVersion: stateful-guardian.io/v1alpha1
kind: GuardianPolicy
rules:
- {name: a, when: {cause: [Crash], above: 3, for: 5s}, do: [recreate]}
